netsim: 1
nodes:
  m: {role: manager, count: 3, labels: {rack: [left, right]}}
fabric: {leaf_spine: {label: rack}}
faults:
  - {at: 1s, switch_down: rihgt, for: 1s}
  - {at: 2s, switch_down: left}
  - {at: 3s, switch_down: false}
