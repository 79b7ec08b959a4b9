description: a Dramatiq worker
extends: [worker, python]
priority: 15
commands: [dramatiq, rundramatiq]
measured_on: Dramatiq 2.2.1 with Valkey 9.1.0 and RabbitMQ 4.2.5
options:
  processes:
    flags: [-p, --processes]
    default: auto
    source: dramatiq/cli.py in Dramatiq 2.2.1
  threads:
    flags: [-t, --threads]
    default: 8
    source: dramatiq/cli.py in Dramatiq 2.2.1
  queue_prefetch:
    variables: [dramatiq_queue_prefetch]
    source: dramatiq/worker.py; per process, and twice the threads by default
  heartbeat_timeout:
    pattern: '([1-9]\d{0,8})'
    default: 60000
    source: milliseconds; an argument of RedisBroker
  maintenance_chance:
    pattern: '([1-9]\d{0,5}|1000000)'
    default: 1000
    source: commands per million that start a sweep; an argument of RedisBroker
  heartbeat:
    default: 60
    source: seconds; a connection parameter of RabbitmqBroker
work.workers:
  formula: processes * threads
  source: "documented: each thread runs one job at a time"
work.forks: {value: true, source: "documented: each worker process runs the application, with its own connections"}
work.threads:
  formula: processes
  source: >-
    documented: the global interpreter lock lets a process run Python code on one CPU at a time
image.shutdown_time:
  after_last_request: 0s
  source: "documented: on SIGTERM, it finishes its running jobs and returns the prefetched ones"
queue.ack: {value: late, source: "measured: the jobs of a dead worker run again"}
queue.prefetch:
  formula: >-
    [processes * queue_prefetch - slots, 0] | max if queue_prefetch else slots
  source: "measured: it holds twice as many jobs as it has threads"
queue.redeliver:
  formula: >-
    {'from': 'disconnect', 'after': (2 * heartbeat) ~ 's', 'heartbeat': (500 * heartbeat) ~ 'ms',
    'sweep': heartbeat ~ 's'} if amqp else
    {'from': 'heartbeat', 'after': heartbeat_timeout ~ 'ms', 'heartbeat': '750ms',
    'poll': (750000 // processes or 1) ~ 'us', 'sweep_chance': maintenance_chance / 1000000}
  source: >-
    measured, and dramatiq/brokers/redis.py: each idle process polls Redis every 0.5 to 1 s
queue.broker_timeout:
  formula: >-
    (2 * heartbeat) ~ 's' if amqp else '5s'
  source: "measured on Valkey: the read timeout of redis-py 8. Documented for RabbitMQ: two heartbeats"
job_fixes:
  - {options: {maintenance_chance: 100000}, setting: "RedisBroker(maintenance_chance=100_000)"}
  - {options: {heartbeat: 10}, setting: RabbitmqBroker(heartbeat=10)}
ignored: ['-[QPv]|queues|path|watch|pid-file']
