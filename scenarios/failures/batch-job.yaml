# A job of 24 tasks, 8 at a time, starts at 5 s. A worker crashes at 30 s and boots again two
# minutes later. Its tasks are not rescheduled, because the job orchestrator reacts to tasks that
# exit, not to nodes that fail. The job waits for that node and takes nearly three times as long.
netsim: 1
name: batch-job
duration: 300s
warmup: 5s
runs: 20
nodes:
  manager: {count: 3, role: manager}
  worker: {count: 4, cores: 4}
services:
  job:
    mode: replicated-job
    replicas: 0
    max_concurrent: 8
    placement: {constraints: [node.role == worker]}
    image: {name: job, job_duration: {lognormal: {mean: 20s, cv: 0.3}}}
operations:
  - {at: 5s, scale: {job: 24}}
faults:
  - {at: 30s, crash: worker-2, for: 120s}
thresholds:
  - failover.replaced.p50 > 120s
  - failover.replaced < 260s
