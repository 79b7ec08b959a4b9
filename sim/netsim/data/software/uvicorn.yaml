# Scripts that record its behavior: validation/behavior/uvicorn-*.sh
description: uvicorn
extends: [python]
role: app
commands: [uvicorn, fastapi run, fastapi dev, 'litestar( \S+)* run']
listen:
  uvicorn:
    host: {flags: [--host], variables: [UVICORN_HOST], default: 127.0.0.1}
    port: {flags: [--port], variables: [UVICORN_PORT], default: 8000}
    other: {flags: [--uds, --fd], variables: [UVICORN_UDS, UVICORN_FD]}
    source: uvicorn --help
  fastapi run:
    host: {flags: [--host], default: 0.0.0.0}
    port: {flags: [--port], default: 8000}
    other: {variables: [PORT]}
    source: fastapi run --help
priority: 2
variables: [UVICORN_WORKERS]
variable_prefix: UVICORN_
images: [uvicorn]
measured_on: uvicorn 0.58.0 on Debian 12
stop_signals: {usual: [SIGTERM, SIGINT], source: documented}
image.startup_time: {value: 1.2s, source: measured}
image.startup_cpu: {value: 500ms, source: "measured with a minimal application"}
image.shutdown_time: {after_last_request: 0s, source: measured}
image.drain_timeout:
  formula: "graceful_timeout ~ 's' if graceful_timeout is number else none"
  source: "measured: requests that are still running then get status 500"
image.stop_exit_code:
  formula: "143 if has_parent and workers == 1 else none"
  source: >-
    measured below tini and uv: a single process ends itself with the signal after its last request.
    As PID 1, or with several workers, it exits with 0
work.backlog: {formula: backlog, source: measured}
work.on_disconnect: {value: finish, source: measured}
work.queue: {value: 1000000, source: "measured: it accepts every connection at once"}
work.connections:
  formula: >-
    (1 if reload | default('') == 'true' else workers) * [limit_concurrency - 1, 1] | max
    if limit_concurrency else none
  is_always_enforced: true
  source: >-
    measured: a worker answers with status 503 while this many connections are open, counting idle
    ones and that of the request
options:
  workers:
    flags: [--workers]
    variables: [UVICORN_WORKERS, WEB_CONCURRENCY]
    default: 1
    source: >-
      uvicorn/main.py and uvicorn/config.py in uvicorn 0.58.0
  keep_alive:
    flags: [--timeout-keep-alive]
    variables: [UVICORN_TIMEOUT_KEEP_ALIVE]
    pattern: '(\d{1,6})'
    default: 5
    source: &config uvicorn/config.py in uvicorn 0.58.0
  limit_concurrency:
    flags: [--limit-concurrency]
    variables: [UVICORN_LIMIT_CONCURRENCY]
    is_partial: workers > 1  # The workers do not share the connections evenly.
    source: *config
  graceful_timeout:
    flags: [--timeout-graceful-shutdown]
    variables: [UVICORN_TIMEOUT_GRACEFUL_SHUTDOWN]
    pattern: '(\d{1,5})'
    source: *config
  backlog:
    flags: [--backlog]
    variables: [UVICORN_BACKLOG]
    default: 2048
    source: *config
  max_requests:
    flags: [--limit-max-requests]
    variables: [UVICORN_LIMIT_MAX_REQUESTS]
    pattern: '(\d{1,9})'
    default: 0
    source: *config
  max_requests_jitter:
    flags: [--limit-max-requests-jitter]
    variables: [UVICORN_LIMIT_MAX_REQUESTS_JITTER]
    pattern: '(\d{1,9})'
    default: 0
    source: *config
  reload:
    switch: --reload
    pattern: (true|false)
    source: *config
work.keepalive_timeout: {formula: "keep_alive ~ 's'", source: measured}
work.recycle:
  formula: >-
    {'requests': max_requests, 'jitter': max_requests_jitter, 'delay': '5s', 'exits': workers == 1}
    if max_requests else none
  source: >-
    measured: a single worker has no parent, and exits with code 0. A parent waits up to 5 s for the
    answer of a worker that is exiting
work.forks: {value: true, source: "documented: each worker process runs the application, with its own connections"}
work.threads:
  formula: "1 if reload | default('') == 'true' else workers"
  source: >-
    documented: the global interpreter lock lets a process run Python code on one CPU at a time, and
    --reload overrides --workers
ignored:
  # The application, and implementations whose cost is part of the CPU time.
  - 'app|app-dir|entrypoint|factory|env-file|root-path|lifespan|interface (auto|asgi\d)|reset-contextvars'
  - 'loop|http|ws|ws-per-message-deflate|reload(-\S+| False)'
  # Logs, TLS and headers.
  - '(no-)?(access-log|use-colors|proxy-headers|server-header|date-header)|forwarded-allow-ips|headers?'
  - 'ssl-(?!cert-reqs)\S+'
