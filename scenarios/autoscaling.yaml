# Three times the load within 10 s, on a service whose rule looks every 10 s how busy its workers are. They cannot be more than
# fully busy, so with a target of 70 % a step adds less than half of what is there, and meanwhile the workers are busy
# with requests that nobody waits for any more: the service collapses until the third step. A rule on requests sees
# all that comes: "--set services.web.autoscale.target={requests: 70/s}" halves the errors, which its two steps leave.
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
