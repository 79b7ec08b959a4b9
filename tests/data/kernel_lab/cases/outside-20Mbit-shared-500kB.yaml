netsim: 1
start: cold
duration: 10s
warmup: 2s
runs: 3
thresholds: []
nodes:
  b:
    role: manager
    kernel: '7.3'
    nic: {rate: 1Gbit, qdisc: pfifo_fast}
outside: {rtt: 30ms, rate: 20Mbit, buffer: 100kB, clients: 1}
containers:
  server:
    node: b-1
    networks: [bridge]
    ports: ['80:80']
load:
  x:
    from: outside
    to: server:80
    users: 4
    response_size: 500kB
    connection: {pool: 4}
