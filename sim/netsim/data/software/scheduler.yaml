description: a scheduler of periodic jobs
extends: [worker]
priority: 20
service_names: ['(^|[_-])((celery)?beat|scheduler|cron|clock)$']
commands: ['celery( \S+)* beat', rqscheduler, 'taskiq scheduler', 'artisan
  schedule:(work|run)', clockwork, supercronic, 'crond?', 'cron\.sh']
# A second copy would start every job twice. For Celery beat, see
# https://docs.celeryq.dev/en/stable/userguide/periodic-tasks.html
singleton: true
