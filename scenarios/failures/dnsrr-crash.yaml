# A worker crashes with two of the ten tasks of a service that uses DNS round-robin instead of a
# VIP. Clients that resolve the name for every connection get dead addresses for 5 to 9 s, until
# gossip declares the worker dead; a retry usually reaches a live task. Clients that cache the
# response, as a JVM can, keep their address for Docker's TTL of 600 s. A fifth of them fail every
# request long after the swarm has recovered. Compare:
#   --set load.keeps.dns.cache=false
#   --set services.api.endpoint_mode=vip
netsim: 1
name: dnsrr-crash
duration: 45s
warmup: 5s
runs: 20
nodes:
  manager: {count: 3, role: manager, cores: 4}
  worker: {count: 5, cores: 2}
networks:
  shop: {}
services:
  api:
    replicas: 10
    networks: [shop]
    endpoint_mode: dnsrr
    placement: {constraints: [node.role == worker]}
    work: {cpu: {exponential: {mean: 5ms}}, workers: 16}
  plain: {replicas: 20, networks: [shop], placement: {constraints: [node.role == manager]}, work: {cpu: 1ms}}
  jvm: {replicas: 20, networks: [shop], placement: {constraints: [node.role == manager]}, work: {cpu: 1ms}}
load:
  asks: {from: plain, to: api, rate: {poisson: 100/s}, timeout: 500ms, retries: {max: 1}, connection: new}
  keeps: {from: jvm, to: api, rate: {poisson: 100/s}, timeout: 500ms, retries: {max: 1}, connection: new, dns: {cache: true}}
faults:
  - {at: 5s, crash: worker-3}
thresholds:
  - failover.rerouted < 10s
  - asks.errors < 2%
  - asks.outage < 10s
  - keeps.errors > 5%
  - keeps.outage > 35s
