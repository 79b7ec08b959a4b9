netsim: 1
nodes: {m: {role: manager}}
networks:
  a: {subnet: 10.5.0.0/24, attachable: true}
  b: {driver: macvlan, parent: eth0, subnet: 10.5.0.0/24}
containers: {c: {node: m-1, networks: [a]}}
