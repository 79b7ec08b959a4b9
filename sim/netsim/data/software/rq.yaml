description: an RQ worker
extends: [worker, python]
priority: 15
commands: ['rq worker(-pool)?', 'rqworker(-pool)?']
measured_on: RQ 3.1.0 with Valkey 9.1.0
connection_per_worker: true
process_setting: --num-workers
options:
  num_workers:
    flags: [--num-workers]
    default: 1
    source: rq/cli/workers.py in RQ 3.1.0; an option of worker-pool
  retry:
    pattern: '(\d{1,3})'
    default: 0
    source: the argument retry=Retry(max=N) of enqueue
  maintenance_interval:
    flags: [--maintenance-interval]
    default: 600
    source: seconds; rq/defaults.py in RQ 3.1.0
  worker_ttl:
    flags: [--worker-ttl]
    default: 420
    source: seconds; an idle worker wakes up 15 s before it ends
  job_monitoring_interval:
    flags: [--job-monitoring-interval]
    default: 30
    source: seconds; a heartbeat is valid for 60 s longer, rq/worker/base.py in RQ 3.1.0
work.forks: {value: true, source: "documented: each worker process runs the application, with its own connections"}
work.workers:
  formula: num_workers
  source: "documented: a worker runs one job at a time"
image.shutdown_time:
  after_last_request: 0s
  source: "documented: on SIGTERM, it finishes its job"
queue.ack:
  formula: >-
    'late' if retry else 'early'
  source: "measured: without Retry, the job of a dead worker is marked as failed and never runs again"
queue.redeliver:
  formula: >-
    {'from': 'heartbeat', 'after': (job_monitoring_interval + 60) ~ 's',
    'heartbeat': job_monitoring_interval ~ 's', 'sweep': maintenance_interval ~ 's',
    'poll': ([worker_ttl - 15, 1] | max) ~ 's'}
  source: measured, and rq/worker/base.py in RQ 3.1.0
queue.broker_timeout:
  value: {uniform: {low: 15s, high: 45s}}
  source: "measured: the TCP keepalive of redis-py 8 probes after 30 idle seconds, 3 times 5 s apart"
job_fixes:
  - {options: {retry: 1}, setting: "retry=Retry(max=1) for each job"}
  - options: {maintenance_interval: 30, worker_ttl: 45}
    setting: --maintenance-interval 30 --worker-ttl 45
ignored: ['-[unPv]|url|name|path|with-scheduler']
