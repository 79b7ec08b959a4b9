netsim: 1
start: cold
duration: 15s
warmup: 0s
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
fabric: {latency: 6000us}
networks:
  nw: {driver: overlay, attachable: true}
containers:
  client:
    node: a-1
    networks: [nw]
  server:
    node: b-1
    networks: [nw]
load:
  x:
    from: client
    to: server
    users: 4
    response_size: 8kB
    connection: {pool: 1, streams: 100}
    dns: {cache: true}
faults:
- {link: b-1, loss: 0.5%}
