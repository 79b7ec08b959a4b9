netsim: 1
start: cold
duration: 8s
warmup: 3s
runs: 3
thresholds: []
nodes:
  a:
    role: manager
    kernel: '7.3'
    nic: {rate: 60Mbit, qdisc: pfifo_fast}
  b:
    kernel: '7.3'
    nic: {rate: 60Mbit, qdisc: pfifo_fast}
fabric: {latency: 1000us}
containers:
  client:
    node: a-1
    networks: [host]
  server:
    node: b-1
    networks: [host]
load:
  x:
    from: client
    to: server
    rate: 40/s
    response_size: 400B
    connection: {pool: 60}
    dns: {cache: true}
  bulk: {from: client, to: server, bulk: 100GB, flows: 2}
