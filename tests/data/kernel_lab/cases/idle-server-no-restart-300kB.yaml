netsim: 1
start: cold
duration: 6s
warmup: 4s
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
fabric: {latency: 12000us}
networks:
  nw: {driver: overlay, attachable: true}
containers:
  client:
    node: a-1
    networks: [nw]
  server:
    node: b-1
    networks: [nw]
    sysctls: {tcp_slow_start_after_idle: 0}
load:
  x:
    from: client
    to: server
    users: 1
    think_time: 1s
    response_size: 300kB
    connection: {pool: 1}
    dns: {cache: true}
