description: a Celery worker
extends: [worker, python]
priority: 15
commands: ['celery( \S+)* worker']
connection_per_worker: true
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
work.workers:
  formula: >-
    1 if pool == 'solo' else concurrency
  source: >-
    documented: each process, thread or greenlet runs one task at a time
work.threads:
  formula: >-
    none if pool in ('prefork', 'processes') else 1
  source: >-
    documented: the global interpreter lock lets a process run Python code on one CPU at a time
