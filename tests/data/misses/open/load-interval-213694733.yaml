# check: load-interval
# seed: 213694733
# why:
#   run --load passes at the low end of the max load: The p95 is within 5% of its limit, and stays inconclusive.
# size:
#   run --load passes at the low end of the max load: 1.0
netsim: 1
seed: 213694733
duration: 20s
nodes:
  manager: {role: manager, count: 3}
  worker: {count: 3, cores: 1}
services:
  web:
    ports: ['80:80']
    placement:
      constraints: [node.role == worker]
    replicas: 6
    work:
      cpu:
        lognormal: {mean: 69.0ms, cv: 0.3}
load:
  users:
    from: outside
    to: web:80
    rate: 30/s
    timeout: 5s
    connection: {pool: 100, tls: true}
thresholds: ['*.latency.p95 < 500ms']
