# A job beside a web service: at 20 s three tasks begin on the workers, each with two threads that compute for about 20 s. The kernel shares
# cores fairly between threads that want them, and requests use 30 % of these, so the job takes 30 s. A request waits for each of its threads as long as it
# works: half of them take 7.8 instead of 5.1 ms, one in a hundred 49 instead of 25, until the job is over; none fails. A limit of one processor for each task
# (--set services.batch.resources.limits.cpus=1) helps them little (6.5 and 44 ms) and for longer, since the job then needs 41 s: the p99 of the whole minute
# is 40 instead of 42 ms.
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
