netsim: 1
duration: 10s
nodes: {m: {role: manager, count: 3}}
faults:
  - {at: 1s, crash: null}
  - {at: 1s, crash: }
operations:
  - {at: 1s, drain: null}
