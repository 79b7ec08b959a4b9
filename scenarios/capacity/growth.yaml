# A booking site on rented machines, for `netsim plan --growth 8%/month`. Today its requests need
# 53% of the app nodes' CPUs and 42% of the database's, so these are full in months 8 and 11. More
# app nodes remove the first limit. The database has one task, so it needs a larger machine.
netsim: 1
name: growth
duration: 20s
warmup: 5s
nodes:
  manager: {count: 3, role: manager, machine: hetzner/cx23}
  app: {count: 4, machine: hetzner/cpx32, labels: {tier: app}}
  data: {machine: hetzner/ccx13, labels: {tier: data}}
services:
  web:
    replicas: 4
    ports: ["80:8000"]
    placement: {constraints: [node.labels.tier == app]}
    work: {cpu: {lognormal: {mean: 70ms, cv: 0.7}}, workers: 32}
    calls: [{to: db}]
  db:
    storage: local
    placement: {constraints: [node.labels.tier == data]}
    work: {cpu: {exponential: {mean: 7ms}}}
load:
  guests: {from: outside, to: "web:80", rate: 100/s, timeout: 5s}
  partners: {from: outside, to: "web:80", rate: 20/s, timeout: 5s}
thresholds:
  - guests.latency.p95 < 600ms
