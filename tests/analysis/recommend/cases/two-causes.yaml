# Two independent chains, each overloaded by gRPC channels that pin the load to one task.
netsim: 1
name: bank
nodes:
  manager: {count: 3, role: manager, cores: 2}
  worker: {count: 6, cores: 8}
x-app: &app {placement: {constraints: [node.role == worker]}}
services:
  cards: {<<: *app, replicas: 4, ports: ["81:80"], work: {cpu: 2ms}, calls: [{to: fraud, client: grpc, timeout: 3s}]}
  fraud: {<<: *app, replicas: 24, resources: {limits: {cpus: 1}}, work: {cpu: 25ms}}
  mobile: {<<: *app, replicas: 4, ports: ["82:80"], work: {cpu: 2ms}, calls: [{to: accounts, client: grpc, timeout: 3s}]}
  accounts: {<<: *app, replicas: 24, resources: {limits: {cpus: 1}}, work: {cpu: 25ms}}
load:
  shops: {from: outside, to: "cards:81", rate: 250/s}
  phones: {from: outside, to: "mobile:82", rate: 220/s}
thresholds: [shops.errors < 0.1%, phones.errors < 0.1%, shops.latency.p99 < 400ms, phones.latency.p99 < 600ms]
