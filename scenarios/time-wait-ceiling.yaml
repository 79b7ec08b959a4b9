# Short connections through the routing mesh: the entry node gives each a source port of its own towards the task, and
# keeps that for the 120 s of TIME_WAIT. 64,512 ports / 120 s = 537 new connections a second from one node to one task;
# what comes beyond finds no port (cause `snat_exhausted`). Nothing is busy: processors do not help, but more entries and more tasks do
# (--set outside.load_balancer.nodes='[manager-1, manager-2]'), or connections that are kept (--set 'load.users.connection={pool: 50}').
netsim: 1
name: time-wait-ceiling
duration: 120s
warmup: 125s
runs: 2
nodes:
  manager: {count: 3, role: manager, cores: 4}
outside: {clients: 1000, rtt: 5ms, load_balancer: {nodes: [manager-1]}}
networks:
  shop: {}
services:
  web: {replicas: 1, networks: [shop], ports: ["8080:80"], work: {cpu: 200us, workers: 16}}
load:
  users: {from: outside, to: "web:8080", rate: {constant: 700/s}, connection: new, timeout: 5s}
thresholds:
  - users.throughput > 530/s
  - users.throughput < 545/s
