# An office hangs on the swarm by a line of 10 Mbit/s, and somebody uploads to the archive there with sixteen transfers. The
# port in front of the line holds 12 MiB, which are 10 s of it: there the answers to the node's heartbeats wait, and
# gossip's probes. An agent gives up a heartbeat after 5 s and opens no session in that time, so after half a minute the
# managers take a node for down that is well, and when the line is free for a moment and it registers again they end its
# archive, and with it the uploads. At 40 s an update lets the workers pull an image of 100 MB over the links that bring
# uploads of pages: for ten seconds these take a sixth longer.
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
