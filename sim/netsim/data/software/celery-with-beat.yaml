description: a Celery worker with an embedded scheduler
extends: [celery]
priority: 25
commands: ['celery( \S+)* (-B|--beat)']
# https://docs.celeryq.dev/en/stable/userguide/periodic-tasks.html
singleton: true
