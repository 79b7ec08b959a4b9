netsim: 1
name: grpc-dead-connection
description: >-
  A gRPC client balances over two tasks directly, and the node of one loses power. Swarm replaces
  the task, but half of the calls keep failing, because a deadline does not close the connection.
duration: 100s
runs: 3
nodes:
  manager: {role: manager}
  worker: {count: 2}
services:
  client:
    placement: {constraints: [node.role == manager]}
  api:
    replicas: 2
    endpoint_mode: dnsrr
    placement: {constraints: [node.role == worker]}
    work: {cpu: 1ms}
load:
  calls:
    from: client
    to: "api:5000"
    rate: 40/s
    timeout: 1s
    client: grpcio
    client_options: {lb_policy: round_robin}
faults:
  - {at: 10s, crash: worker-1}
