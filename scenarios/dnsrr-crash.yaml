# A worker with two of ten tasks of a service without a virtual address (endpoint_mode: dnsrr) loses its power. Who looks the name up
# for every connection gets the dead addresses for some 5 to 9 s, until its node's engine has dropped them as gossip buries
# the worker; a second try mostly meets a living task. Who keeps the answer, as a JVM may do, stays with the address that it
# has for the 600 s of Docker's TTL: a fifth of these clients fail with every request, long after all else is whole.
# Compare `--set load.keeps.dns.cache=false`, or the same with a virtual address: `--set services.api.endpoint_mode=vip`.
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
  - failover.gossip_removed < 10s
  - asks.errors < 2%
  - asks.outage < 10s
  - keeps.errors > 5%
  - keeps.outage > 35s
