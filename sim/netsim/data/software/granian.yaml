# Scripts that record its behavior: validation/behavior/granian-*.sh
description: Granian
extends: [python]
role: app
commands: [granian]
listen:
  granian:
    host: {flags: [--host], variables: [GRANIAN_HOST], default: 127.0.0.1}
    port: {flags: [--port], variables: [GRANIAN_PORT], default: 8000}
    other: {flags: [--uds], variables: [GRANIAN_UDS]}
    source: granian --help
variables: [GRANIAN_WORKERS]
variable_prefix: GRANIAN_
priority: 2
measured_on: Granian 3.0.0
options:
  workers:
    flags: [--workers]
    variables: [GRANIAN_WORKERS]
    default: 1
    source: &cli granian/cli.py and granian/server/common.py in Granian 3.0.0
  interface:
    flags: [--interface]
    variables: [GRANIAN_INTERFACE]
    pattern: (asgi|asginl|rsgi|wsgi)
    default: rsgi
    source: *cli
  blocking_threads:
    flags: [--blocking-threads]
    variables: [GRANIAN_BLOCKING_THREADS]
    source: *cli
  backlog:
    flags: [--backlog]
    variables: [GRANIAN_BACKLOG]
    default: 1024
    source: *cli
  backpressure:
    flags: [--backpressure]
    variables: [GRANIAN_BACKPRESSURE]
    # In 3.0, a request gets status 503 after waiting for 1 s. In 2.8, it also limits ASGI handlers.
    is_partial: true
    source: *cli
  header_timeout_ms:
    flags: [--http1-header-read-timeout]
    variables: [GRANIAN_HTTP1_HEADER_READ_TIMEOUT]
    default: 30000
    source: *cli
  kill_timeout:
    flags: [--workers-kill-timeout]
    variables: [GRANIAN_WORKERS_KILL_TIMEOUT]
    pattern: '([1-9]\d{0,3})s?'
    source: *cli
work.workers:
  formula: >-
    workers * (blocking_threads or (backpressure or backlog // workers) // 2 or 1)
    if interface == 'wsgi' else none
  source: "measured: WSGI runs on the blocking threads, whose default is half of the backpressure"
work.backlog: {formula: backlog, source: measured}
work.on_disconnect: {value: finish, source: measured}
work.queue:
  formula: >-
    workers * [(backpressure or backlog // workers)
    - (blocking_threads or (backpressure or backlog // workers) // 2), 0] | max
  source: >-
    measured: it accepts connections while its threads are busy. That --backpressure bounds them is
    documented
work.keepalive_timeout:
  formula: header_timeout_ms ~ 'ms'
  source: "measured: the timeout for reading headers also closes an idle connection"
work.forks: {value: true, source: "documented: each worker process runs the application, with its own connections"}
work.threads:
  formula: workers
  source: >-
    documented: the global interpreter lock lets a process run Python code on one CPU at a time
image.startup_cpu: {value: 400ms, source: "measured with a minimal application"}
image.shutdown_time: {after_last_request: 0s, source: measured}
image.drain_timeout: {formula: "kill_timeout ~ 's' if kill_timeout else none", source: measured}
ignored:
  # The application, and implementations whose cost is part of the CPU time.
  - 'target|factory|no-factory|working-dir|env-files|url-path-prefix|process-name|pid-file|uds-permissions'
  - 'loop|task-impl|http (auto|1)|ws|websockets (?i:true|1)|runtime-(mode|threads|blocking-threads)'
  - 'blocking-threads-idle-timeout|(no-)?respawn-\S+|rss-\S+|(no-)?reload\S*|static-path-\S+'
  - 'http1-(buffer-size|keep-alive(?! (?i:false|0)))|(no-)?http1-pipeline-flush|backpressure-response'
  # Logs, metrics and TLS.
  - 'no-log|(no-)?access-log\S*|(no-)?metrics\S*|ssl-(?!client-verify)\S+|no-ssl-client-verify'
may_reject:
  - match: 'workers-(?:max-rss|lifetime)'
    source: "measured: connections are refused if the new worker needs more than 3.5 s to load"
