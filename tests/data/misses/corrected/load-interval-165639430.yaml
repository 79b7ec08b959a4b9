# check: load-interval
# seed: 165639430
# why:
#   run --load passes at the low end of the max load: 'Estimate(value=1.0876086323706249, low=1.0391041673023862, high=1.1387883802945378, reason=None): [''*.latency.p95 < 800ms: inconclusive at 0.647665454578'']'
netsim: 1
seed: 165639430
duration: 20s
nodes:
  manager: {role: manager, count: 3}
  worker:
    count: 3
    cores: 1
    nic: {rate: 2Mbit}
services:
  web:
    ports:
    - {published: 80, target: 80, mode: host}
    placement:
      constraints: [node.role == worker]
    mode: global
load:
  users: {from: outside, to: 'web:80', rate: 30/s, timeout: 5s, connection: new, response_size: 15245B}
thresholds: ['*.latency.p95 < 800ms']
