netsim: 1
start: cold
duration: 5s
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
fabric: {latency: 2000us}
networks:
  nw: {driver: overlay, attachable: true}
containers:
  client:
    node: a-1
    networks: [nw]
  server:
    node: b-1
    networks: [nw]
    work: {io_wait: 70ms}
load:
  x:
    from: client
    to: server
    users: 4
    request_size: 200B
    response_size: 200B
    connection: {pool: 4}
    dns: {cache: true}
