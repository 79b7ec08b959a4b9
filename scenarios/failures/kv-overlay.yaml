# An overlay network without swarm mode, as Docker Engine supported up to 20.10. web and db are
# containers on two nodes, and Consul on three other nodes stores the network's state. At 10 s, all
# three Consul nodes crash. Requests continue, because each engine caches what it knows, but joining
# the network fails: one container tries at 20 s, and another after the store is back.
# To compare etcd, ZooKeeper and the loss of only the store's leader:
#   netsim sweep scenarios/sweeps/kv-stores.yaml
netsim: 1
name: kv-overlay
duration: 120s
warmup: 2s
runs: 10
nodes:
  host: {count: 4, cores: 4}
  store: {count: 3, cores: 2, labels: {tier: store}}
cluster_store: {kind: consul, nodes: [store-*]}
outside: {rtt: 4ms, load_balancer: {nodes: [host-1], healthcheck: none}}
networks: {shop: {driver: overlay}}
containers:
  web:
    node: host-1
    networks: [shop]
    ports: ["8080:80"]
    work: {cpu: 500us, workers: 32}
    calls: [{to: db, request_size: 400B, response_size: 4KiB, connection: {pool: 16}}]
  db: {node: host-2, networks: [shop], work: {cpu: 300us, workers: 32}}
  early: {node: host-3}
  late: {node: host-4}
load:
  users: {from: outside, to: "web:8080", rate: {poisson: 200/s}, response_size: 8KiB, timeout: 2s}
faults:
  - {at: 10s, crash: tier=store, for: 30s}
operations:
  - {at: 20s, connect: {early: shop}}
  - {at: 100s, connect: {late: shop}}
  - {at: 110s, disconnect: {late: shop}}
thresholds:
  - users.errors < 0.1%
  - users.latency.p99 < 20ms
