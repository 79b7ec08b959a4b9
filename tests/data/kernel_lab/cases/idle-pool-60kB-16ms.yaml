netsim: 1
start: cold
duration: 10s
warmup: 2s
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
fabric: {latency: 8000us}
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
    rate: 30/s
    response_size: 60kB
    connection: {pool: 12}
    dns: {cache: true}
