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
outside: {rtt: 150ms}
containers:
  server:
    node: b-1
    networks: [bridge]
    ports: ['80:80']
    work: {backlog: 16}
load:
  x: {from: outside, to: 'server:80', rate: 200/s, response_size: 1kB}
