netsim: 1
nodes: {m: {role: manager, count: 2}}
swarm: {default_addr_pool: [10.0.0.0/16]}
networks:
  a: {driver: bridge, subnet: 172.17.0.0/24}
