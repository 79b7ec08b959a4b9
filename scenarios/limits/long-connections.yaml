# IPVS balances connections, not requests. When a service scales from two to four tasks, its
# long-lived connections stay on the old tasks. Docker's round-robin also gives each task a quarter
# of the short connections, so the old tasks' nodes are three times as busy as the new ones. The
# least-connections scheduler would even out the load:
#   --set services.web.ipvs.scheduler=lc
netsim: 1
name: long-connections
duration: 60s
warmup: 5s
runs: 8
nodes:
  manager: {count: 3, role: manager}
  worker: {count: 4, cores: 2}
outside: {clients: 60, rtt: 5ms}
networks:
  shop: {}
services:
  web:
    replicas: 2
    networks: [shop]
    ports: ["8080:80"]
    ipvs: {scheduler: rr}
    placement: {constraints: [node.role == worker], max_replicas_per_node: 1}
    work: {cpu: 10ms, workers: 16}
load:
  chat: {from: outside, to: "web:8080", rate: {poisson: 200/s}, connection: {pool: 60}, timeout: 5s}
  visits: {from: outside, to: "web:8080", rate: {poisson: 200/s}, connection: new, timeout: 5s}
operations:
  - {at: 1s, scale: {web: 4}}
thresholds:
  - nodes.worker-1.cpu > 60%
  - chat.errors < 0.1%
  - visits.errors < 0.1%
