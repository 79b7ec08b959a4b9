netsim: 1
start: cold
duration: 4s
warmup: 1s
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
fabric: {latency: 5000us}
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
    users: 1
    response_size: 40kB
    connection: {pool: 1}
    dns: {cache: true}
