netsim: 1
nodes:
  m: {role: manager, count: 2, labels: {rack: [a, b]}}
  w: {count: 2}
  v: {count: 2, labels: {rack: a, site: [x, y]}}
fabric:
  leaf_spine: {label: rack, spines: 0}
  wan: {label: site, latency: 3ms}
