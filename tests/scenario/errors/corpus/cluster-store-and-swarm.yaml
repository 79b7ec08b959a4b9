netsim: 1
nodes:
  m: {role: manager, count: 2}
  s: {count: 1}
cluster_store: {kind: consul, nodes: [t-*], heartbeat: 20s, ttl: 10s}
networks: {net: {}}
services: {web: {networks: [net]}}
operations: [{at: 1s, scale: {web: 3}}]
