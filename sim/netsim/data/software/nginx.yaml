# Scripts that record its behavior: validation/behavior/nginx-*.sh
description: nginx as a reverse proxy
extends: [proxy]
commands: [nginx]
default_port: 80
polls_dns: true
config_skips: 'upstream\s[^{}]{1,200}\{[^{}]{0,5000}\}'  # Its keepalive_timeout concerns the backends.
images: [nginx, nginx-unprivileged, openresty]
measured_on: nginx 1.22.1 on Debian 12
stop_signals: {usual: [SIGQUIT], cuts: [SIGTERM, SIGINT], source: documented}
image.startup_time: {value: 50ms, source: measured}
image.shutdown_time:
  after_last_request: 0s
  source: >-
    measured: on SIGQUIT, the image's stop signal, it finishes its requests
image.drain_timeout:
  formula: "shutdown_timeout ~ 's' if shutdown_timeout else none"
  source: "documented: worker_shutdown_timeout"
work.backlog: {formula: backlog, source: measured}
work.on_disconnect:
  value: cancel
  source: "measured on 1.31.1: it closes the connection to the backend when the client leaves"
work.queue: {value: 1000000, source: "measured: it accepts every connection at once"}
calls.connection: {value: new, source: measured}
calls.closes_first:
  value: 25%
  source: >-
    measured (low confidence): both sides close after the response, and nginx was first for 0% to
    24% of the connections to HAProxy, Node.js and gunicorn. Scheduling decides this race, and one
    test with Node.js gave 95%, so the max load is reported for 0% and 100% too
calls.timeout:
  value: 60s
  source: >-
    measured: proxy_connect_timeout and proxy_read_timeout; the client gets status 504
calls.discovery:
  value: once
  source: >-
    measured: it resolves all addresses at startup and uses them round-robin
calls.retries:
  value: {try_all_backends: true, retry_on: no-response}
  source: >-
    measured: proxy_next_upstream error timeout
calls.passive_check:
  value: {max_fails: 1, fail_timeout: 10s}
  source: >-
    measured: a backend is ejected for 10 s after one failure, but not if the client gave up first
options:
  worker_processes:
    directive: worker_processes
    variables: [NGINX_WORKER_PROCESSES]
    per_core: [auto]
    source: >-
      https://nginx.org/en/docs/ngx_core_module.html; the variable is a convention of configuration
      templates
  worker_connections:
    directive: worker_connections
    variables: [NGINX_WORKER_CONNECTIONS]
    source: >-
      https://nginx.org/en/docs/ngx_core_module.html; the variable is a convention of configuration
      templates
  keepalive_timeout:
    directive: keepalive_timeout
    pattern: '(\d{1,6})s?'
    default: 75
    source: &core https://nginx.org/en/docs/http/ngx_http_core_module.html
  backlog:
    directive: backlog
    default: 511
    source: *core
  shutdown_timeout:
    directive: worker_shutdown_timeout
    pattern: '(\d{1,6})s?'
    source: https://nginx.org/en/docs/ngx_core_module.html
work.forks: {value: true, source: "documented: keepalive limits the idle connections of each worker process"}
work.threads:
  formula: worker_processes
  source: >-
    documented: each worker process is one event loop; the official image starts one per CPU
work.connections:
  formula: >-
    (worker_processes or cores) * worker_connections // 2 if worker_connections else none
  source: "measured: the limit is per process, and a proxied request takes two connections"
work.reclaim_at:
  formula: "'93.75%' if worker_connections else none"
  source: >-
    measured, and ngx_drain_connections in src/core/ngx_connection.c: it closes idle connections
    once only a sixteenth is free
work.keepalive_timeout:
  formula: "keepalive_timeout ~ 's' if keepalive_timeout else none"
  source: "measured: keepalive_timeout"
ignored: ['-[cepq]|-g( ?(daemon|pid|user|error_log|worker_processes) [^;]*;)+$']
