description: a Celery worker
extends: [worker, python]
priority: 15
commands: ['celery( \S+)* worker']
connection_per_worker: true
process_setting: --concurrency
options:
  concurrency:
    flags: [-c, --concurrency, --autoscale]
    variables: [CELERY_WORKER_CONCURRENCY]
    pattern: '([1-9]\d{0,4})(?:,\d+)?'
    default: auto
    source: >-
      celery/bin/worker.py in Celery 5.7.0; the default is the number of CPUs of the node
  pool:
    flags: [-P, --pool]
    variables: [CELERY_WORKER_POOL]
    pattern: '(prefork|processes|solo|threads|gevent|eventlet)'
    default: prefork
    source: >-
      celery/bin/worker.py in Celery 5.7.0
  acks_late:
    directive: '(?i:(?:celery_)?(?:task_)?acks_late)'
    variables: [CELERY_TASK_ACKS_LATE, CELERY_ACKS_LATE]
    pattern: '(?i:(true|false|yes|no|on|off|1|0))'
    default: 'false'
    source: >-
      task_acks_late in Celery 5.7.0. Celery does not read the variables of this and the following
      options itself, but applications commonly pass them on
  prefetch_multiplier:
    flags: [--prefetch-multiplier]
    variables: [CELERY_WORKER_PREFETCH_MULTIPLIER, CELERYD_PREFETCH_MULTIPLIER]
    default: 4
    source: worker_prefetch_multiplier in Celery 5.7.0
  visibility_timeout:
    variables: [CELERY_VISIBILITY_TIMEOUT, CELERY_BROKER_VISIBILITY_TIMEOUT]
    default: 3600
    source: seconds; broker_transport_options for Redis, kombu/transport/redis.py in Kombu 5.7.0
  unacked_restore_interval:
    default: 10
    source: seconds; broker_transport_options for Redis
  unacked_restore_throttle:
    default: 10
    source: broker_transport_options for Redis
  socket_timeout:
    source: seconds; broker_transport_options for Redis
  broker_heartbeat:
    variables: [CELERY_BROKER_HEARTBEAT]
    default: 120
    source: seconds; RabbitMQ lowers it to its own default of 60
image.shutdown_time:
  after_last_request: 0s
  source: "documented: on SIGTERM, it finishes its running jobs and returns the prefetched ones"
queue.ack:
  formula: >-
    'late' if acks_late | string | lower in ('true', 'yes', 'on', '1') else 'early'
  source: "measured on Celery 5.7.0: running jobs are lost without task_acks_late"
queue.prefetch:
  formula: >-
    slots * (prefetch_multiplier - (acks_late | string | lower in ('true', 'yes', 'on', '1')))
  source: "measured: the limit on unacknowledged jobs includes running ones only with task_acks_late"
queue.redeliver:
  formula: >-
    {'from': 'disconnect', 'after': (2 * ([broker_heartbeat, 60] | min)) ~ 's',
    'heartbeat': (500 * ([broker_heartbeat, 60] | min)) ~ 'ms',
    'sweep': ([broker_heartbeat, 60] | min) ~ 's'} if amqp else
    {'after': visibility_timeout ~ 's',
    'sweep': (unacked_restore_interval * unacked_restore_throttle) ~ 's'}
  source: measured on RabbitMQ 4.2.5 and Valkey 9.1.0
queue.broker_timeout:
  formula: >-
    (2 * ([broker_heartbeat, 60] | min)) ~ 's' if amqp else
    socket_timeout ~ 's' if socket_timeout else 'never'
  source: "measured on Valkey: it has no socket timeout. Documented for RabbitMQ: two heartbeats"
job_fixes:
  - {options: {acks_late: true}, setting: task_acks_late = True}
  - options: {visibility_timeout: 300}
    setting: 'broker_transport_options = {"visibility_timeout": 300}'
  - {options: {broker_heartbeat: 10}, setting: broker_heartbeat = 10}
work.workers:
  formula: >-
    1 if pool == 'solo' else concurrency
  source: >-
    documented: each process, thread or greenlet runs one task at a time
work.forks: {value: true, source: "documented: each worker process runs the application, with its own connections"}
work.threads:
  formula: >-
    none if pool in ('prefork', 'processes') else 1
  source: >-
    documented: the global interpreter lock lets a process run Python code on one CPU at a time
ignored:
  - '-[AblnQXEfOB]|app|broker|result-backend|workdir|(exclude-)?queues|(task-)?events|pidfile|[ug]id'
  - 'without-(gossip|mingle|heartbeat)|beat|schedule|scheduler|-[sS]'
