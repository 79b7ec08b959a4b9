netsim: 1
nodes:
  m: {role: manager, count: 2, labels: {rack: [a, b], site: [x, y]}}
  v: {count: 2, labels: {rack: a, site: [x, y]}}
fabric:
  leaf_spine: {label: rack}
  wan: {label: site, latency: 3ms, rate: 1Gbit}
