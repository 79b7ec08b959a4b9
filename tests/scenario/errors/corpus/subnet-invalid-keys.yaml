netsim: 1
nodes:
  m: {role: manager, count: 1}
  worker: {count: 2}
networks: {a: {subnet: ten}}
