# The request benchmark: a chain of three services behind the routing mesh and two VIPs.
netsim: 1
name: chain
duration: 10s
warmup: 1s
nodes:
  node: {count: 8, role: manager, cores: 8}
outside: {clients: 500, rtt: 20ms}
networks: {shop: {driver: overlay}}
services:
  web: {replicas: 8, networks: [shop], ports: ["8080:80"], work: {cpu: {lognormal: {mean: 2ms, cv: 1}}, workers: 32}, calls: [{to: api}]}
  api: {replicas: 8, networks: [shop], work: {cpu: {lognormal: {mean: 2ms, cv: 1}}, workers: 32}, calls: [{to: db}]}
  db: {replicas: 8, networks: [shop], work: {cpu: {exponential: {mean: 1ms}}, workers: 32}}
load:
  users: {from: outside, to: "web:8080", rate: {poisson: 2000/s}, request_size: 600B, response_size: 12KiB, connection: {pool: 400}}
