# Twelve VMs on three hypervisors with overcommitted CPUs and one shared NIC each. One hypervisor
# fails under load and takes a third of the replicas and one of the three managers with it. The
# service is spread over the hypervisors by a node label, so the other eight nodes have enough
# capacity and keep the quorum.
netsim: 1
name: hypervisor
duration: 60s
warmup: 2s
runs: 40
nodes:
  manager: {count: 3, role: manager, cores: 2, labels: {hypervisor: [a, b, c]}}
  worker: {count: 9, cores: 4, labels: {hypervisor: [a, b, c]}}
hypervisors:
  hv-a: {cores: 8, nic: {rate: 10Gbit}, nodes: [manager-1, worker-1, worker-4, worker-7]}
  hv-b: {cores: 8, nic: {rate: 10Gbit}, nodes: [manager-2, worker-2, worker-5, worker-8]}
  hv-c: {cores: 8, nic: {rate: 10Gbit}, nodes: [manager-3, worker-3, worker-6, worker-9]}
networks:
  shop: {}
services:
  web:
    replicas: 18
    networks: [shop]
    ports: ["8080:80"]
    work: {cpu: {exponential: {mean: 40ms}}}
    placement: {constraints: [node.role == worker], preferences: [{spread: node.labels.hypervisor}]}
outside: {load_balancer: {nodes: all, healthcheck: {interval: 2s, failures: 3, timeout: 1s}}}
load:
  users: {from: outside, to: "web:8080", rate: 60/s, timeout: 1s, connection: new}
faults:
  - {at: 5s, crash: hv-b, for: 20s}
thresholds:
  - failover.rerouted < 18s
  - users.outage < 14s
  - users.errors < 9%
