# Log shipping over UDP. Each sender uses a single socket, so IPVS pins its flow to one collector. A
# worker with two of the ten collectors crashes, and a fifth of all datagrams are lost until gossip
# removes those backends (failover.rerouted). The flows are then rebalanced, because Docker
# sets net.ipv4.vs.expire_nodest_conn=1. With 0, the loss would never end, as each datagram keeps
# the IPVS entry alive for another 300 s.
# Later, another worker is drained. Weight 0 keeps new flows away, but existing flows still go to
# collectors that have received SIGTERM, until those are removed.
netsim: 1
name: udp-stale-flow
duration: 120s
warmup: 5s
runs: 8
nodes:
  manager: {count: 3, role: manager, cores: 4}
  worker: {count: 5, cores: 2, labels: {part: logs}}
  app: {count: 2, cores: 2, labels: {part: app}}
  kept: {count: 2, cores: 2, labels: {part: kept}, profile: ../profiles/no-expire-nodest.yaml}
networks:
  shop: {}
services:
  collector:
    replicas: 10
    networks: [shop]
    placement: {constraints: [node.labels.part == logs]}
    image: {shutdown_time: 1s}
    work: {cpu: 50us}
  web: {replicas: 20, networks: [shop], placement: {constraints: [node.labels.part == app]}}
  legacy: {replicas: 20, networks: [shop], placement: {constraints: [node.labels.part == kept]}}
load:
  logs: {from: web, to: collector, rate: {poisson: 400/s}, datagram: 300B, flows: 100}
  lost: {from: legacy, to: collector, rate: {poisson: 400/s}, datagram: 300B, flows: 100}
faults:
  - {at: 10s, crash: worker-3}
operations:
  - {at: 70s, drain: worker-4}
thresholds:
  - failover.rerouted < 12s
  - logs.errors < 3%
  - lost.errors > 15%
