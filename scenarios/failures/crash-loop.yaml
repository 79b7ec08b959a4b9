# Each of four replicas crashes repeatedly, every 20 s on average, and restarts after the restart
# delay of 5 s. A dead task is removed from load balancing together with its sandbox, so few
# requests are refused. Try a shorter restart_policy.delay, such as 1s.
netsim: 1
name: crash-loop
duration: 90s
warmup: 2s
runs: 20
nodes:
  manager: {count: 1, role: manager}
  worker: {count: 3, cores: 4}
networks:
  shop: {}
services:
  web: {replicas: 4, networks: [shop], ports: ["8080:80"], work: {cpu: 200us}, restart_policy: {delay: 5s}}
load:
  users: {from: outside, to: "web:8080", rate: 50/s, timeout: 1s, connection: new}
faults:
  - {at: 5s, random: web, mtbf: 60s, for: 60s}
thresholds:
  - users.errors < 3%
  - users.outage < 30s
