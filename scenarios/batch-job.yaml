# A job of 24 tasks, 8 at a time, begins at 5 s; a worker dies at 30 s and is back after two minutes and its boot. What ran
# there is not moved: the orchestrator of jobs looks at tasks that end, not at nodes. So the job waits for that node,
# and the last tasks run long after the others are done, nearly three times as late as without the crash.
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
