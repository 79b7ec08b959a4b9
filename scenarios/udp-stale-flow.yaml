# Logs over UDP: each sender opens one socket and never another one, and its flow keeps its entry in the IPVS of its node. A worker with
# two of ten collectors loses its power. A fifth of all datagrams goes on to it, until gossip has removed its rows on the senders' nodes
# (failover.gossip_removed); then the entries go with their back end, and each flow is balanced anew. Where
# net.ipv4.vs.expire_nodest_conn is 0, which Docker sets to 1, the fifth is lost for as long as the senders go on, since an
# entry lives for 300 s after the last datagram that passed. Later another worker is drained: weight 0 keeps new flows away, but
# those that are open are sent to collectors that have had their SIGTERM, until the rows are gone.
netsim: 1
name: udp-stale-flow
duration: 120s
warmup: 5s
runs: 8
nodes:
  manager: {count: 3, role: manager, cores: 4}
  worker: {count: 5, cores: 2, labels: {part: logs}}
  app: {count: 2, cores: 2, labels: {part: app}}
  kept: {count: 2, cores: 2, labels: {part: kept}, profile: profiles/no-expire-nodest.yaml}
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
  - failover.gossip_removed < 12s
  - logs.errors < 3%
  - lost.errors > 15%
