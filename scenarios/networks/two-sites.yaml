# A swarm across two sites, connected with 1 Gbit/s and 15 ms one-way latency. db runs only in the
# east, so web tasks in the west add a 30 ms round trip. A request that enters at the other site
# from its task crosses the WAN again. Two of the three managers are in the west, so Raft commits
# wait for the WAN only if the leader is in the east.
# At 5 s, a worker in the east crashes. Its tasks are replaced about as fast as on a single site,
# because heartbeat timeouts are much longer than the WAN latency.
netsim: 1
name: two-sites
duration: 40s
warmup: 5s
runs: 10
nodes:
  manager: {role: manager, count: 3, cores: 2, labels: {site: [east, west, west]}}
  worker: {count: 8, cores: 2, labels: {site: [east, west]}}
fabric: {wan: {label: site, latency: 15ms, rate: 1Gbit, buffer: 4MiB}}
networks: {shop: {}}
services:
  web:
    replicas: 8
    networks: [shop]
    ports: ["8080:80"]
    placement: {constraints: [node.role == worker], preferences: [{spread: node.labels.site}]}
    work: {cpu: 2ms, workers: 16}
    calls: [{to: db, request_size: 400B, response_size: 4KiB, connection: {pool: 8}}]
  db:
    replicas: 3
    networks: [shop]
    placement: {constraints: [node.role == worker, node.labels.site == east]}
    work: {cpu: 1ms, workers: 32}
outside: {load_balancer: {nodes: [manager-1, manager-2, manager-3]}}
load:
  users: {from: outside, to: "web:8080", rate: {poisson: 200/s}, timeout: 1s, connection: {pool: 60, requests: 100}}
faults:
  - {at: 5s, crash: worker-7}
thresholds:
  - failover.rerouted < 11s
  - failover.replaced < 27s
  - users.latency.p99 < 120ms
  - users.errors < 6%
