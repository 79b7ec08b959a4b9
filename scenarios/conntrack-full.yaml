# The table of connections of a node is full: what opens a new one is dropped (cause `conntrack_full`), whatever the
# processors could do. Each connection through the mesh stays in the tables of its entry node for the 120 s of
# TIME_WAIT, and the kernel compares each namespace's count with nf_conntrack_max: 65,536 entries / 120 s = 546 new
# connections a second. A larger table helps (--set nodes.manager.profile=stock), more entry nodes, or connections that
# are kept.
netsim: 1
name: conntrack-full
duration: 120s
warmup: 125s
runs: 2
nodes:
  manager: {count: 3, role: manager, cores: 4, profile: profiles/small-conntrack.yaml}
  worker: {count: 2, cores: 4}
outside: {clients: 1000, rtt: 5ms, load_balancer: {nodes: [manager-1]}}
networks:
  shop: {}
services:
  web: {replicas: 4, networks: [shop], ports: ["8080:80"], work: {cpu: 200us, workers: 16}, placement: {constraints: [node.role == worker]}}
load:
  users: {from: outside, to: "web:8080", rate: {constant: 700/s}, connection: new, timeout: 5s}
thresholds:
  - users.throughput > 540/s
  - users.throughput < 550/s
