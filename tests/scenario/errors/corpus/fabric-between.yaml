netsim: 1
nodes:
  m: {role: manager, count: 3, labels: {site: [east, west]}}
fabric: {wan: {latency: 3ms, rate: 1Gbit, between: {east/west: 1ms, east/north: 2ms, east: 1ms, west/west: 4ms}}}
