netsim: 1
start: cold
duration: 15s
warmup: 2s
runs: 3
thresholds: []
nodes:
  b:
    role: manager
    kernel: '7.3'
    nic: {rate: 1Gbit, qdisc: pfifo_fast}
outside: {rtt: 80ms, loss: 2%}
containers:
  server:
    node: b-1
    networks: [bridge]
    ports: ['80:80']
load:
  x:
    from: outside
    to: server:80
    users: 24
    response_size: 30kB
    connection: {pool: 24}
