description: a BullMQ worker
extends: [worker]
priority: 15
# Its command is that of any Node.js program, so only a script with this name reveals it.
commands: ['\S*bullmq\S*']
measured_on: BullMQ 6.9.0 with Valkey 9.1.0
options:
  concurrency:
    variables: [BULLMQ_CONCURRENCY, WORKER_CONCURRENCY]
    default: 1
    source: an option of the Worker class; the variables are conventions of applications
  lockDuration:
    variables: [BULLMQ_LOCK_DURATION]
    pattern: '([1-9]\d{0,8})'
    default: 30000
    source: milliseconds; an option of the Worker class
  stalledInterval:
    variables: [BULLMQ_STALLED_INTERVAL]
    pattern: '([1-9]\d{0,8})'
    default: 30000
    source: milliseconds; an option of the Worker class
work.workers:
  formula: concurrency
  source: "documented: the number of jobs that one worker runs at once"
work.threads:
  value: 1
  source: "documented: jobs run on the event loop"
queue.ack: {value: late, source: "measured: the jobs of a dead worker run again"}
queue.redeliver:
  formula: >-
    {'from': 'heartbeat', 'after': ([lockDuration, stalledInterval] | max) ~ 'ms',
    'heartbeat': (lockDuration // 2) ~ 'ms', 'sweep': stalledInterval ~ 'ms', 'shared_sweep': true}
  source: >-
    measured: a worker renews its locks after half of lockDuration. Documented: one check marks a
    job, and the next one moves it if its lock has expired
queue.broker_timeout:
  value: 939s
  source: "measured: one connection waits until the kernel gives up (tcp_retries2)"
job_fixes:
  - options: {lockDuration: 10000, stalledInterval: 10000}
    setting: "the Worker options lockDuration: 10000, stalledInterval: 10000"
