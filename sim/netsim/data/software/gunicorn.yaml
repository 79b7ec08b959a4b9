# Scripts that record its behavior: validation/behavior/gunicorn-*.sh
description: gunicorn
extends: [python]
role: app
commands: [gunicorn]
listen:
  gunicorn:
    address: {flags: [-b, --bind], directive: bind}
    host: {default: 127.0.0.1}
    port: {default: 8000}
    other: {variables: [PORT]}
    source: gunicorn/config.py in gunicorn 27.0.1
priority: 3
variables: [GUNICORN_CMD_ARGS, GUNICORN_WORKERS]
flag_variables: [GUNICORN_CMD_ARGS]
config_argument: ' (-c|--config)[ =](?:file:)?(?P<file>\S+)'
config_files: [gunicorn.conf.py]
config_setting: '^([a-z]\w*) = (.*)'
variable_prefix: GUNICORN_|(?=SCRIPT_NAME$)
stop_signals: {cuts: [SIGINT, SIGQUIT], source: documented}
connection_per_worker: true
process_setting: --workers
images: [gunicorn]
measured_on: gunicorn 27.0.1 on Debian 12
image.startup_time: {value: 800ms, source: measured}
image.startup_cpu: {value: 400ms, source: "measured with a minimal application"}
image.listens_after:
  formula: "none if preload | lower == 'true' else '59%'"
  source: >-
    measured with an application that takes 3 s to import: without --preload, the master listens
    before the workers load it. The share is lower for a larger application
image.shutdown_time: {after_last_request: 2.6s, source: measured}
image.drain_timeout:
  formula: "graceful_timeout ~ 's'"
  source: "documented: workers that are still busy after --graceful-timeout are killed"
image.keeps_connections:
  formula: >-
    'idle' if worker_class | lower in ('gevent', 'eventlet', 'asgi') and keep_alive > 2 else none
  source: >-
    measured for gevent and asgi: idle connections stay open until --keep-alive expires
image.drops_queued_requests:
  formula: "true if worker_class | lower == 'sync' and threads == 1 else none"
  source: "measured: a synchronous worker finished its request, and the five queued ones were reset"
callers.connection:
  formula: >-
    'new' if worker_class | lower == 'sync' and threads == 1
    or worker_class | lower in ('sync', 'gthread') and worker_connections <= threads else none
  source: >-
    measured: a synchronous worker closes each connection after its response, and so does one that
    has no more connections than threads
calls.connect_timeout:
  formula: "timeout ~ 's' if timeout and worker_class | lower == 'sync' and threads == 1 else none"
  source: >-
    measured: a synchronous worker that hangs in connect() is replaced after --timeout
callers.timeout:
  formula: "timeout ~ 's' if timeout and worker_class | lower == 'sync' and threads == 1 else none"
  option: timeout
  setting: gunicorn's --timeout
  source: "measured: the synchronous worker is replaced, and its request fails"
work.backlog: {formula: backlog, source: measured}
work.on_disconnect: {value: finish, source: measured}
work.queue:
  formula: >-
    0 if worker_class | lower in ('gevent', 'eventlet') or worker_class | lower == 'sync' and threads == 1
    else workers * [worker_connections - threads, 0] | max
    if worker_class | lower in ('sync', 'gthread') else 1000000
  source: >-
    measured: a threaded worker accepts up to --worker-connections, and the ASGI worker any number.
    A synchronous worker and gevent accept only what they can start
options:
  backlog:
    flags: [--backlog]
    directive: backlog
    default: 2048
    source: gunicorn/config.py in gunicorn 27.0.1
  workers:
    flags: [-w, --workers]
    directive: '(?<!-)workers'
    variables: [WEB_CONCURRENCY, GUNICORN_WORKERS]
    default: 1
    source: >-
      gunicorn/config.py in gunicorn 27.0.1; GUNICORN_WORKERS is a convention of startup scripts
  threads:
    flags: [--threads]
    directive: '(?<!-)threads'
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
  keep_alive:
    flags: [--keep-alive]
    directive: keepalive
    pattern: '(\d{1,6})'
    default: 2
    source: >-
      gunicorn/config.py in gunicorn 27.0.1
  timeout:
    flags: [-t, --timeout]
    directive: '(?<!-)timeout'
    pattern: '(\d{1,6})'
    default: 30
    source: >-
      gunicorn/config.py in gunicorn 27.0.1
  graceful_timeout:
    flags: [--graceful-timeout]
    directive: graceful_timeout
    pattern: '(\d{1,5})'
    default: 30
    source: >-
      gunicorn/config.py in gunicorn 27.0.1
  preload:
    switch: --preload
    directive: preload_app
    pattern: '(?i)(true|false)'
    source: >-
      gunicorn/config.py in gunicorn 27.0.1
  max_requests:
    flags: [--max-requests]
    directive: max_requests
    pattern: '(\d{1,9})'
    default: 0
    source: gunicorn/config.py in gunicorn 27.0.1
  max_requests_jitter:
    flags: [--max-requests-jitter]
    directive: max_requests_jitter
    pattern: '(\d{1,9})'
    default: 0
    source: gunicorn/config.py in gunicorn 27.0.1
  worker_connections:
    flags: [--worker-connections]
    directive: worker_connections
    default: 1000
    is_partial: worker_class | lower not in ('gevent', 'eventlet') and worker_connections < 1000
    source: >-
      gunicorn/config.py in gunicorn 27.0.1
work.workers:
  formula: >-
    workers * [threads, worker_connections | default(threads)] | min
    if worker_class | lower in ('sync', 'gthread')
    else workers * worker_connections if worker_class | lower in ('gevent', 'eventlet') else none
  source: >-
    measured for one synchronous worker; the other worker classes follow gunicorn/config.py in
    gunicorn 27.0.1
work.forks: {value: true, source: "measured: four workers open four gRPC connections (validation/behavior)"}
work.threads:
  formula: >-
    none if threads | default(0) == 1 and worker_class | default('') == 'sync' else workers
  source: >-
    documented: the global interpreter lock lets a process run Python code on one CPU at a time;
    synchronous workers need no limit besides their number
work.recycle:
  formula: >-
    {'requests': max_requests, 'jitter': max_requests_jitter, 'delay': '50ms', 'preload': preload | lower == 'true'}
    if max_requests else none
  source: >-
    measured: the new worker starts after the old one has exited, and loads the application. With
    --preload, the p99 latency rose by about 50 ms
work.keepalive_timeout:
  formula: "none if worker_class | lower == 'sync' and threads == 1 else keep_alive ~ 's'"
  source: measured with threads
ignored:
  # The application, the process and its files.
  - '(-e|(raw-)?env)(?! .*SCRIPT_NAME)'  # With that variable, any other path gets an error.
  - '-[hvpugmnR]|chdir|pythonpath|wsgi-app|paste\S*|pid(file)?|user|group|umask|initgroups'
  - '(proc-)?name|(worker-tmp|tmp-upload)-dir|(no-)?control-socket\S*|root-path|enable-stdio-inheritance'
  - 'reload\S*|(no-)?sendfile|reuse-port|asgi-(loop|lifespan)|http-parser'
  - '(daemon|spew|check-config) False'
  # Logs, metrics, TLS and headers.
  - '(access|error)-?log\S*|\S*syslog\S*|capture-output|\w*statsd-\S+|enable-backlog-metric'
  - '(key|cert)file|ssl-version|ca-certs|ciphers|suppress-ragged-eofs|do-handshake-on-connect'
  - 'forwarde(d-allow-ips|r-headers)|secure-scheme-headers|header-map|strip-header-spaces|permit-\S+'
  - 'casefold-http-method'
  # Limits that only an unusually large request reaches.
  - 'limit-request-(line|field-size) (0|\d{4,})|limit-request-fields (0|\d{3,})'
  # The usual helper variables of a configuration file.
  - 'use-\S+|\S+-(str|env)|cores|(default-)?web-concurrency|workers-per-core'
