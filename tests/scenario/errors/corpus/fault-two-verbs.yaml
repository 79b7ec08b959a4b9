netsim: 1
nodes:
  m: {role: manager, count: 1}
  worker: {count: 2}
faults:
  - {at: 30s, crash: worker-1, link_down: worker-2}
