# Sessions are stored in the tasks' memory, so IPVS uses persistence: a client stays with its task
# as long as it returns within ten minutes. IPVS identifies clients by IP address, and all users
# share the addresses of six offices. Two of the four tasks get two offices each and are twice as
# busy as the others. They saturate at 750 req/s. Docker's round-robin would handle 1,000 req/s, but
# without affinity:
#   --set 'services.shop.ipvs={}'
netsim: 1
name: session-affinity
duration: 60s
warmup: 5s
runs: 8
nodes:
  manager: {count: 3, role: manager}
  worker: {count: 4, cores: 2}
outside: {clients: 6, rtt: 20ms, load_balancer: {nodes: [manager-1]}}
networks:
  front: {}
services:
  shop:
    replicas: 4
    networks: [front]
    ports: ["8080:80"]
    ipvs: {scheduler: rr, persistence: 10m}
    placement: {constraints: [node.role == worker], max_replicas_per_node: 1}
    work: {cpu: 8ms, workers: 16}
load:
  users: {from: outside, to: "shop:8080", rate: {poisson: 600/s}, connection: new, timeout: 2s}
thresholds:
  - users.errors < 0.1%
  - users.latency.p99 < 500ms
  - nodes.worker-4.cpu > 70%
