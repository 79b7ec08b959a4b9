netsim: 1
nodes: {m: {role: manager, count: 2}}
networks:
  a: {enable_ipv6: true}
