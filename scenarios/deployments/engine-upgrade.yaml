# A rolling upgrade of Docker Engine. Each worker is drained, restarts its dockerd and is activated.
# The drain moves the tasks without errors, but a drained node still serves the routing mesh. The
# restart closes that, so requests fail until dockerd is back. To lose none, send external traffic
# only to nodes that are not being upgraded:
#   netsim run scenarios/deployments/engine-upgrade.yaml --set 'outside.load_balancer.nodes=[manager-1]'
netsim: 1
name: engine-upgrade
duration: 70s
warmup: 2s
nodes:
  manager: {count: 3, role: manager, cores: 2}
  worker: {count: 3, cores: 4}
networks:
  shop: {}
services:
  web:
    replicas: 6
    networks: [shop]
    ports: ["8080:80"]
    image: {shutdown_time: 1s}
    placement: {constraints: [node.role == worker]}
    work: {cpu: {exponential: {mean: 5ms}}, workers: 16}
load:
  users: {from: outside, to: "web:8080", rate: {poisson: 100/s}, timeout: 1s, connection: new}
operations:
  - {at: 2s, drain: worker-1}
  - {at: 20s, activate: worker-1}
  - {at: 22s, drain: worker-2}
  - {at: 40s, activate: worker-2}
  - {at: 42s, drain: worker-3}
  - {at: 60s, activate: worker-3}
faults:
  - {at: 12s, restart_daemon: worker-1, for: 2s}
  - {at: 32s, restart_daemon: worker-2, for: 2s}
  - {at: 52s, restart_daemon: worker-3, for: 2s}
thresholds:
  - users.errors < 3%
