netsim: 1
nodes: {m: {role: manager, count: 2}}
networks:
  a: {driver: bridge, subnet: 172.18.4.0/24}
