netsim: 1
nodes:
  m: {role: manager, count: 1}
  worker: {count: 2}
outside: {load_balancer: {nodes: [worker-9]}}
