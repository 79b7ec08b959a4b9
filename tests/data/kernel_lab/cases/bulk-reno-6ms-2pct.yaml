netsim: 1
start: cold
duration: 12s
warmup: 0s
runs: 12
thresholds: []
nodes:
  a:
    role: manager
    kernel: '7.3'
    nic: {rate: 1Gbit, qdisc: pfifo_fast}
  b:
    kernel: '7.3'
    nic: {rate: 1Gbit, qdisc: pfifo_fast}
fabric: {latency: 3000us}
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
    bulk: 100GB
    flows: 4
    connection: {congestion: reno}
faults:
- {link: b-1, loss: 2%}
