# Bufferbloat makes a healthy node look dead. An office node has a 10 Mbit/s link, and sixteen
# uploads to the archive on it fill the switch port's 12 MiB buffer, which is 10 s of traffic.
# Heartbeat responses and gossip probes wait in that queue, but the agent times out after 5 s. After
# half a minute, the managers mark the node down. It cannot register again while the queue is full,
# so its archive task keeps running, and the uploads go on.
# At 40 s, an update makes the workers pull a 100 MB image over the links that also carry page
# uploads. For ten seconds, those uploads take a sixth longer.
netsim: 1
name: saturated-uplink
duration: 70s
warmup: 5s
runs: 5
nodes:
  manager: {count: 3, role: manager, cores: 4, nic: {rate: 1Gbit}}
  worker: {count: 4, cores: 4, nic: {rate: 100Mbit}}
  office: {count: 1, cores: 4, nic: {rate: 10Mbit}, labels: {place: office}}
outside: {clients: 20, rtt: 20ms, load_balancer: {nodes: [manager-1, manager-2]}}
networks: {shop: {}}
services:
  web:
    replicas: 4
    networks: [shop]
    ports: ["8080:80"]
    work: {cpu: 1ms, workers: 16}
    placement: {constraints: [node.role == worker, node.labels.place != office]}
    update_config: {order: start-first, parallelism: 4}
  archive:
    networks: [shop]
    ports: ["9000:9000"]
    work: {cpu: 100us}
    placement: {constraints: [node.labels.place == office]}
load:
  users: {from: outside, to: "web:8080", rate: {poisson: 40/s}, request_size: 200KB, response_size: 4KiB, timeout: 4s, connection: {pool: 40}}
  upload: {from: outside, to: "archive:9000", bulk: 20GiB, start: 5s, flows: 16}
operations:
  - {at: 40s, update: {web: {image: {name: web-2, size: 100MB}}}}
thresholds:
  - failover.replaced < 15s
  - users.errors < 1%
  - users.latency.p99 < 500ms
