# NICs interleave the packets of many flows between multi-core nodes: with RFS, with RPS from one
# queue, through a forwarding node, and over a port that is slower than the NICs. Some responses are
# large.
netsim: 1
duration: 4ms
warmup: 0s
nodes:
  m: {role: manager, cores: 6, profile: cores.yaml, nic: {rate: 40Gbit, rx_queues: 6, offloads: [tso, gro, rfs, rx-checksum, tx-checksum, udp-tunnel-tso]}}
  w: {cores: 4, profile: cores.yaml, nic: {rate: 40Gbit, rx_queues: 1, offloads: [tso, gro, rps, rx-checksum, tx-checksum]}}
  x: {cores: 2, profile: cores.yaml, nic: {rate: 10Gbit, rx_queues: 2, offloads: [gro, rx-checksum, tx-checksum, tso]}}
fabric: {latency: 2us, buffer: 900KiB}
outside: {rtt: 100us, clients: 30, load_balancer: {nodes: [x-1]}}
networks: {net: {driver: overlay, attachable: true}}
services:
  web: {networks: [net], placement: {constraints: [node.hostname == w-1]}, ports: [{published: 80, target: 80}], work: {cpu: 5us, workers: 9}}
containers: {a: {node: m-1, networks: [net]}, b: {node: w-1, networks: [net]}, c: {node: x-1, networks: [net]}, d: {node: m-1, networks: [net]}}
load:
  one: {from: a, to: b, bulk: 6MB, flows: 8}
  back: {from: b, to: d, bulk: 6MB, flows: 8}
  slow: {from: a, to: c, bulk: 6MB, flows: 3, connection: {congestion: bbr}}
  in: {from: outside, to: 'web:80', bulk: 6MB, flows: 5}
  out: {from: c, to: d, bulk: 6MB, flows: 6}
  asks: {from: c, to: web, rate: {poisson: 9000/s}, request_size: 600B, response_size: 70KiB, connection: {pool: 9}}
