description: gunicorn
extends: [python]
role: app
commands: [gunicorn]
priority: 3
variables: [GUNICORN_CMD_ARGS, GUNICORN_WORKERS]
flag_variables: [GUNICORN_CMD_ARGS]
config_argument: ' (-c|--config)[ =](?:file:)?(?P<file>\S+)'
config_files: [gunicorn.conf.py]
stop_signals: {cuts: [SIGINT, SIGQUIT], source: documented}
connection_per_worker: true
process_setting: --workers
images: [gunicorn]
measured_on: gunicorn 27.0.1 on Debian 12
image.startup_time: {value: 800ms, source: measured}
image.shutdown_time: {after_last_request: 2.6s, source: measured}
work.backlog: {value: 2048, source: measured}
options:
  workers:
    flags: [-w, --workers]
    directive: workers
    variables: [WEB_CONCURRENCY, GUNICORN_WORKERS]
    default: 1
    source: >-
      gunicorn/config.py in gunicorn 27.0.1; GUNICORN_WORKERS is a convention of startup scripts
  threads:
    flags: [--threads]
    directive: threads
    variables: [GUNICORN_THREADS]
    default: 1
    source: >-
      gunicorn/config.py in gunicorn 27.0.1; GUNICORN_THREADS is a convention of startup scripts
  worker_class:
    flags: [-k, --worker-class]
    directive: worker_class
    pattern: '(?i).*?(sync|gthread|gevent|eventlet|tornado|uvicorn|asgi|aiohttp).*'
    default: sync
    source: >-
      gunicorn/config.py in gunicorn 27.0.1
  worker_connections:
    flags: [--worker-connections]
    directive: worker_connections
    default: 1000
    source: >-
      gunicorn/config.py in gunicorn 27.0.1
work.workers:
  formula: >-
    workers * threads if worker_class | lower in ('sync', 'gthread') else workers *
    worker_connections if worker_class | lower in ('gevent', 'eventlet') else none
  source: >-
    measured for one synchronous worker; the other worker classes follow gunicorn/config.py in
    gunicorn 27.0.1
work.threads:
  formula: >-
    none if threads | default(0) == 1 and worker_class | default('') == 'sync' else workers
  source: >-
    documented: the global interpreter lock lets a process run Python code on one CPU at a time;
    synchronous workers need no limit besides their number
