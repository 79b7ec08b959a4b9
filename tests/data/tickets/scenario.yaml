netsim: 1
name: stack
stack: stack.yml
duration: 20s
runs: 3
nodes:
  node: {count: 3, role: manager, cores: 4}
services:
  edge:
    work: {cpu: {exponential: {mean: 150us}}}
    calls:
      - {to: tickets}
  tickets:
    work: {cpu: {exponential: {mean: 12ms}}}
    calls:
      - {to: db}
      - {to: pricing}
  pricing:
    work: {cpu: {exponential: {mean: 6ms}}}
  db:
    work: {cpu: {exponential: {mean: 3ms}}}
load:
  users: {from: outside, to: "edge:80", rate: 120/s, connection: {pool: 512}, timeout: 10s}
thresholds: [users.latency.p99 < 400ms, users.errors < 0.1%]
