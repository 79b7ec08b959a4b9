# Short connections exhaust the source ports of the routing mesh. The ingress node gives each
# connection a source port and holds it for the 120 s of TIME_WAIT. 64,512 ports allow 537 new
# connections per second from one node to one task, and the rest fail (cause `snat_exhausted`). More
# CPU does not help. More tasks, more ingress nodes, keep-alive connections or Linux 6.5 do:
#   --set outside.load_balancer.nodes='[manager-1, manager-2]'
#   --set 'load.users.connection={pool: 50}'
netsim: 1
name: time-wait-ceiling
duration: 120s
warmup: 125s
runs: 2
nodes:
  manager: {count: 3, role: manager, cores: 4, kernel: "6.1.195"}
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
  - users.errors > 15%  # The failures are what this scenario shows.
x-netsim: {ignore: [snat-ports]}  # Remove this line to see the finding, which fails the run.
