netsim: 1
nodes:
  m: {role: manager, count: 1}
  worker: {count: 2}
networks: {a: {subnet: 10.9.0.0/16}, b: {subnet: 10.9.4.0/24}}
