# IPsec hides the ports, so one receive queue decrypts all traffic between two nodes.
netsim: 1
runs: 1
duration: 500ms
warmup: 100ms
nodes:
  app: {role: manager, cores: 8, nic: {rate: 25Gbit}}
  data: {cores: 8, nic: {rate: 25Gbit}}
networks: {sealed: {encrypted: true}}
services:
  reader: {networks: [sealed], placement: {constraints: [node.role == manager]}}
  store: {networks: [sealed], placement: {constraints: [node.role == worker]}, work: {cpu: 100us}}
load:
  reads: {from: reader, to: store, users: 4, think_time: 0s, response_size: 256KiB, connection: {pool: 4}}
