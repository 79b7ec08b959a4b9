netsim: 1
start: cold
duration: 60s
warmup: 15s
runs: 3
thresholds: []
nodes:
  a:
    role: manager
    kernel: '7.3'
    nic: {rate: 1Gbit, qdisc: pfifo_fast}
  b:
    kernel: '7.3'
    nic: {rate: 1Gbit, qdisc: pfifo_fast}
fabric: {latency: 50ms}
networks:
  nw: {driver: overlay, attachable: true}
containers:
  client:
    node: a-1
    networks: [nw]
  server:
    node: b-1
    networks: [nw]
faults:
- {link: b-1, loss: 15%, at: -15s}
load:
  x:
    from: client
    to: server
    rate: 60/s
    timeout: 2s
    response_size: 4KiB
    connection: {pool: 130}
    dns: {cache: true}
