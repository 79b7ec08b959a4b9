netsim: 1
start: cold
duration: 15s
warmup: 3s
runs: 3
thresholds: []
nodes:
  a:
    role: manager
    profile: ../no-br-netfilter.yaml
    kernel: '7.3'
    nic: {rate: 100Mbit, qdisc: pfifo_fast}
  b:
    profile: ../no-br-netfilter.yaml
    kernel: '7.3'
    nic: {rate: 100Mbit, qdisc: pfifo_fast}
fabric: {latency: 500us}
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
    rate: 50/s
    response_size: 400B
    connection: {pool: 40}
    dns: {cache: true}
  bulk: {from: client, to: server, bulk: 100GB}
