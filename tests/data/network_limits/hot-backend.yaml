# All calls share one HTTP/2 connection, so IPVS selects one of eight backends once.
netsim: 1
runs: 1
duration: 4s
warmup: 1s
nodes: {manager: {role: manager}, worker: {count: 8, cores: 1}}
services:
  web:
    ports: [{published: 80, target: 80, mode: host}]
    placement: {constraints: [node.role == manager]}
    calls: [{to: api, connection: {pool: 1, streams: 100}, timeout: 3s}]
  api: {replicas: 8, placement: {constraints: [node.role == worker]}, work: {cpu: 10ms}}
load:
  users: {from: outside, to: "web:80", rate: {constant: 93/s}, timeout: 5s}
