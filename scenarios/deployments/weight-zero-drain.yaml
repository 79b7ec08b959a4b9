# How a task is stopped. First its IPVS weight drops to 0 on every node, so it gets no new
# connections while open ones continue. SIGTERM follows 2 s later. Short requests are not affected.
# A 6 s download that started up to 4 s earlier is aborted, unless the process lets it finish:
#   --set services.files.image.shutdown_time=10s
netsim: 1
name: weight-zero-drain
duration: 40s
warmup: 10s
runs: 8
nodes:
  manager: {count: 3, role: manager}
  worker: {count: 4, cores: 2}
outside: {clients: 200, rtt: 5ms}
networks:
  shop: {}
services:
  web: {replicas: 4, networks: [shop], ports: ["8080:80"], work: {cpu: 1ms}, image: {shutdown_time: 0s}, placement: {constraints: [node.role == worker]}}
  files: {replicas: 4, networks: [shop], ports: ["8081:80"], work: {cpu: 1ms, io_wait: 6s, workers: 200}, image: {shutdown_time: 0s}}
load:
  short: {from: outside, to: "web:8080", rate: {poisson: 100/s}, connection: new, timeout: 10s}
  long: {from: outside, to: "files:8081", rate: {poisson: 30/s}, connection: new, timeout: 20s}
operations:
  - {at: 10s, scale: {web: 2}}
  - {at: 10s, scale: {files: 2}}
thresholds:
  - short.errors < 0.1%
  - long.errors > 3%
  - long.errors < 7%
