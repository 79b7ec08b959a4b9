# Sessions are kept in the tasks' memory, so somebody balances with persistence instead of Docker's plain round robin: a client
# stays with its task as long as it comes within ten minutes. An address is all that IPVS sees of a client, and all users sit
# behind the addresses of six offices: of four tasks two get two offices each, and are twice as busy as the others. They are
# full at 750 requests a second, where round robin would carry 1000, evenly, but keep no sessions:
# --set 'services.shop.ipvs={}'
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
