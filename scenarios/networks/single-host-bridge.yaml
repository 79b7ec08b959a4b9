# Two containers on one host and one user-defined bridge, without VXLAN, IPVS or a physical link.
# Twenty users pause for 50 ms between requests (a closed loop), so throughput depends on latency.
netsim: 1
name: single-host-bridge
duration: 20s
warmup: 5s
nodes:
  host: {count: 1, role: manager, cores: 4}
networks:
  local: {driver: bridge}
containers:
  client: {node: host-1, networks: [local], work: {cpu: 0s, workers: 32}}
  server: {node: host-1, networks: [local], work: {cpu: {lognormal: {mean: 2ms, cv: 1}}, workers: 4}}
load:
  calls:
    from: client
    to: server
    users: 20
    think_time: {exponential: {mean: 50ms}}
    request_size: 200B
    response_size: 16KiB
    connection: {pool: 20}
    timeout: 1s
thresholds:
  - calls.latency.p99 < 50ms
