# The kernels drop IPVS entries at random. A load balancer that is first used by retries, after the
# second scan, must not cause earlier scans to be repeated.
netsim: 1
seed: 5
duration: 300ms
warmup: 0s
nodes: {m: {role: manager, count: 2, cores: 4, profile: old.yaml, nic: {rate: 10Gbit, rx_queues: 2, mtu: 1500}}, w: {cores: 1, profile: old.yaml, nic: {rate: 10Gbit, rx_queues: 2, mtu: 1500}}}
outside: {rtt: 20ms, clients: 5, load_balancer: {algorithm: round-robin}}
networks: {net: {driver: overlay, attachable: true}}
services:
  web: {replicas: 2, networks: [net], ports: [{published: 8080, target: 80, mode: ingress}, {published: 53, target: 53, mode: ingress, protocol: udp}], resources: {limits: {cpus: 0.3}}, work: {cpu: 2ms, workers: 2, blocking: false, backlog: 3, background_threads: 2}, calls: [{to: api, count: 3, request_size: 1B, response_size: 0B, connection: new}]}
  api: {replicas: 1, networks: [net], resources: {limits: {cpus: 0.3}}, work: {cpu: 7ms, workers: 3, blocking: true, backlog: 1}, calls: [{to: db, count: 1, request_size: 1B, response_size: 1B, connection: new}]}
  db: {replicas: 2, networks: [net], resources: {limits: {cpus: 0.3}}, work: {cpu: 0s, io_wait: 7ms, workers: 3, blocking: false, backlog: 1, background_threads: 2}, calls: []}
load:
  w0: {from: m-1, to: 'web:53', rate: {constant: 300/s}, datagram: 172B, flows: 1}
