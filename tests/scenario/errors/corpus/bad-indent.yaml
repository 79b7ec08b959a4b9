netsim: 1
nodes:
  worker: {count: 2}
 networks: {}
