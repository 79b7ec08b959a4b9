# The load triples within 10 s on a service that autoscales on worker utilization every 10 s.
# Utilization cannot exceed 100%, so with a 70% target each step adds less than half of the current
# replicas. Meanwhile the workers process requests that have already timed out, and the service
# collapses until the third step. A target on the request rate sees the full load, needs two steps
# and halves the errors:
#   --set 'services.web.autoscale.target={requests: 70/s}'
netsim: 1
name: autoscaling
duration: 120s
warmup: 10s
runs: 5
nodes:
  manager: {count: 1, role: manager, cores: 2}
  worker: {count: 4, cores: 4}
networks:
  shop: {}
services:
  web:
    replicas: 3
    networks: [shop]
    ports: ["8080:80"]
    placement: {constraints: [node.role == worker]}
    work: {cpu: {exponential: {mean: 10ms}}, workers: 1}
    healthcheck: {interval: 3s}
    autoscale: {target: {workers: 70%}, min: 3, max: 14, interval: 10s, cooldown: 15s}
load:
  users: {from: outside, to: "web:8080", rate: {poisson: [[0s, 180/s], [30s, 180/s], [40s, 540/s], [120s, 540/s]]}, timeout: 1s, connection: new}
thresholds:
  - users.errors > 30%
  - users.errors < 65%
