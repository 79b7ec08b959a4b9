# A batch job that competes with a web service for CPU. At 20 s, three tasks start on the workers,
# each with two threads that need about 20 s of CPU time. Requests use 30% of the cores and the
# kernel shares them fairly, so the job takes 30 s. While it runs, p50 latency rises from 5.1 to 7.8
# ms and p99 from 25 to 49 ms, but no request fails.
# A limit of one CPU per task helps little (6.5 and 44 ms) and stretches the job to 41 s, so the p99
# of the whole minute only falls from 42 to 40 ms:
#   --set services.batch.resources.limits.cpus=1
netsim: 1
name: batch-beside-web
duration: 60s
warmup: 5s
runs: 5
nodes:
  manager: {count: 3, role: manager, cores: 2}
  worker: {count: 3, cores: 2}
outside: {rtt: 2ms, clients: 100}
networks: {shop: {}}
services:
  web:
    replicas: 6
    networks: [shop]
    ports: ["8080:80"]
    placement: {constraints: [node.role == worker]}
    work: {cpu: {exponential: {mean: 4ms}}, workers: 16}
  batch:
    mode: replicated-job
    replicas: 0
    placement: {constraints: [node.role == worker], max_replicas_per_node: 1}
    image: {name: batch, job_duration: {lognormal: {mean: 20s, cv: 0.1}}}
    work: {background_threads: 2}
load:
  users: {from: outside, to: "web:8080", rate: {poisson: 450/s}, connection: {pool: 100}, timeout: 2s}
operations:
  - {at: 20s, scale: {batch: 3}}
thresholds:
  - users.latency.p99 < 60ms
  - users.errors < 0.1%
