netsim: 1
name: grpc-channel
description: >-
  A gateway calls four replicas over one gRPC channel. All calls share one connection, so one
  replica gets them all and is overloaded while the other three are idle.
duration: 20s
runs: 2
nodes:
  manager: {role: manager, cores: 4}
  worker: {count: 4, cores: 1}
services:
  gateway:
    ports: ["80:8080"]
    placement: {constraints: [node.role == manager]}
    work: {cpu: 200us}
    calls: [{to: runner, client: grpcio, timeout: 2s}]
  runner:
    replicas: 4
    placement: {constraints: [node.role == worker]}
    work: {cpu: 8ms, io_wait: 40ms}
outside:
  load_balancer: {nodes: [manager-1]}
load:
  users: {from: outside, to: "gateway:80", rate: 200/s, timeout: 5s}
