netsim: 1
nodes: {m: {role: manager}}
networks:
  local: {driver: bridge, encrypted: true, attachable: true}
