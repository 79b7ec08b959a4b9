netsim: 1
start: cold
duration: 20s
warmup: 1s
runs: 3
thresholds: []
nodes:
  b:
    role: manager
    kernel: '7.3'
    nic: {rate: 1Gbit, qdisc: pfifo_fast}
outside: {rtt: 40ms, loss: 1%}
containers:
  server:
    node: b-1
    networks: [bridge]
    ports: ['80:80']
load:
  x:
    from: outside
    to: server:80
    users: 16
    response_size: 300kB
    connection: {pool: 16}
