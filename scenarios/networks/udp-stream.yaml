# UDP traffic, which is never retransmitted. Shop tasks send metrics to a collector over an overlay,
# and external callers send a light voice stream to a published port. The collector has one thread
# and is 80% busy at 4,000 datagrams per second. Its default receive buffer (net.core.rmem_default)
# holds about 90 datagrams, counted by skb size, which absorbs every burst. A collector with an 8
# KiB buffer loses 7% of the same load. A half-second flush at 15,000 datagrams per second overflows
# the default buffer too.
netsim: 1
name: udp-stream
seed: 1
duration: 10s
warmup: 1s
runs: 3
nodes:
  manager: {role: manager, cores: 4, nic: {rate: 10Gbit}}
  worker: {count: 2, cores: 4, nic: {rate: 10Gbit}}
outside: {clients: 50, rtt: 30ms}
networks:
  shop: {driver: overlay}
services:
  web:
    replicas: 4
    networks: [shop]
  collector:
    networks: [shop]
    work: {cpu: {exponential: {mean: 200us}}, workers: 1}
  tight:
    networks: [shop]
    work: {cpu: {exponential: {mean: 200us}}, workers: 1, receive_buffer: 8KiB}
  flushed:
    networks: [shop]
    work: {cpu: {exponential: {mean: 200us}}, workers: 1}
  voice:
    replicas: 2
    networks: [shop]
    ports: [{published: 5004, target: 5004, protocol: udp}]
    work: {cpu: 20us, workers: 2}
load:
  reports: {from: web, to: collector, rate: {poisson: 4000/s}, datagram: 300B, flows: 4}
  to_tight: {from: web, to: tight, rate: {poisson: 4000/s}, datagram: 300B, flows: 4}
  bursts:
    from: web
    to: flushed
    datagram: 300B
    flows: 4
    rate: {poisson: [[0s, 2000/s], [4s, 2000/s], [4s, 15000/s], [4.5s, 15000/s], [4.5s, 2000/s], [10s, 2000/s]]}
  calls: {from: outside, to: "voice:5004", rate: {constant: 2500/s}, datagram: 172B, flows: 50}
thresholds:
  - reports.errors < 0.1%
  - reports.latency.p99 < 10ms
  - to_tight.errors > 5%
  - bursts.errors > 5%
  - calls.errors < 0.1%
  - calls.jitter < 1ms
