netsim: 1
start: cold
duration: 6s
warmup: 1s
runs: 3
thresholds: []
nodes:
  b:
    role: manager
    kernel: '7.3'
    nic: {rate: 1Gbit, qdisc: pfifo_fast}
outside: {rtt: 60ms, rate: 5Mbit, buffer: 64kB}
containers:
  server:
    node: b-1
    networks: [bridge]
    ports: ['80:80']
load:
  x: {from: outside, to: 'server:80', users: 1, response_size: 150kB, connection: new}
