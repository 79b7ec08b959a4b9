# check: load-interval
# seed: 81000003
# why:
#   run --load passes at the low end of the max load: 'Estimate(value=1.302139424186203, low=1.2302400441574137, high=1.3672463953955132, reason=None): [''*.latency.p95 < 1500ms: inconclusive at 1.29829556847'']'
# size:
#   run --load passes at the low end of the max load: 1.0
netsim: 1
seed: 81000003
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
        lognormal: {mean: 47.1ms, cv: 1}
load:
  users:
    from: outside
    to: web:80
    rate: 45/s
    timeout: 5s
    connection: {pool: 600, tls: true}
thresholds: ['*.latency.p95 < 1500ms']
