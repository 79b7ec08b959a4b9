# The experiment weights of validation/connection_lab.py. The heaviest backend is half as fast.
netsim: 1
start: cold
duration: 150s
warmup: 0s
nodes: {client: {role: manager}, a: {cores: 1}, b: {cores: 2}, c: {cores: 4}}
networks: {back: {attachable: true}}
containers: {client: {node: client-1, networks: [back]}}
services:
  web:
    replicas: 3
    networks: [back]
    placement: {constraints: [node.role == worker]}
    ipvs: {scheduler: wrr, weights: cores}
    work: {cpu: 10us, io_wait: {constant: 200ms}, workers: 100}
faults: [{at: 0s, degrade_task: web.3, delay: 200ms}]
load:
  probe: {from: client, to: web, rate: 20/s, connection: new}
