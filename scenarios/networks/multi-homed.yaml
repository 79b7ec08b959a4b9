# Containers on several networks. The proxy accepts requests on the LAN and calls the app over a
# local bridge. Its gw_priority makes the LAN its default route; by name, the bridge would win. The
# app is on an internal network and a bridge, so its outbound traffic is masqueraded through the
# bridge. The vault has no route out. To see the paths:
#   netsim trace scenarios/networks/multi-homed.yaml proxy outside
#   netsim trace scenarios/networks/multi-homed.yaml app outside
netsim: 1
name: multi-homed
duration: 10s
warmup: 1s
nodes:
  edge: {count: 2, role: manager, cores: 4}
networks:
  apps: {driver: bridge}
  deep: {driver: bridge, internal: true}
  lan: {driver: macvlan, parent: eth0}
containers:
  proxy:
    node: edge-1
    networks: {apps: {}, lan: {gw_priority: 1}}
    work: {cpu: {exponential: {mean: 200us}}, workers: 32}
    calls: [{to: app, request_size: 500B, response_size: 8KiB}]
  app:
    node: edge-1
    networks: [apps, deep]
    work: {cpu: {lognormal: {mean: 1ms, cv: 1}}, workers: 16}
    calls: [{to: vault, request_size: 100B, response_size: 500B}]
  vault: {node: edge-1, networks: [deep], work: {cpu: 200us}}
load:
  users: {from: outside, to: proxy, rate: {poisson: 400/s}, request_size: 500B, response_size: 8KiB, timeout: 1s}
  crawl: {from: app, to: outside, rate: {poisson: 50/s}, request_size: 300B, response_size: 20KiB, timeout: 2s}
thresholds:
  - users.latency.p99 < 60ms
  - users.errors < 0.1%
