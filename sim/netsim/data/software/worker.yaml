description: a background worker
role: worker
priority: 10
service_names:
  ['(^|[_-])(workers?|consumers?|sidekiq|celery(worker)?|horizon|queue|jobs)([_-]?\d*$|[_-])']
commands: ['taskiq worker', arq,
  'huey_consumer(.py)?', run_huey, qcluster, 'artisan (queue:work|queue:listen|horizon)',
  'messenger:consume', '(rake|rails) (jobs:work|resque:work|solid_queue:start)', 'good_job start']
