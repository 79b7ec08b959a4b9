# Scripts that record its behavior: validation/behavior/uwsgi-*.sh
description: uWSGI
extends: [python]
role: app
commands: [uwsgi]
priority: 2
config_argument: ' (?:--ini=)?(?P<file>[\w./-]+\.ini)\b'
config_setting: '^\s*([a-z][\w-]*)\s*=\s*(.*)'
variable_prefix: UWSGI_
connection_per_worker: true
measured_on: uWSGI 2.0.31
options:
  processes:
    flags: [-p, --processes, --workers]
    directive: '(?<!-)(?:processes|workers)'
    variables: [UWSGI_PROCESSES, UWSGI_WORKERS]
    per_core: ['%k']
    default: 1
    source: &options https://uwsgi-docs.readthedocs.io/en/latest/Options.html
  threads:
    flags: [--threads]
    directive: '(?<!-)threads'
    variables: [UWSGI_THREADS]
    default: 1
    source: *options
  backlog:
    flags: [-l, --listen]
    directive: '(?<!-)listen'
    variables: [UWSGI_LISTEN]
    default: 100
    source: *options
  harakiri:
    flags: [-t, --harakiri]
    directive: '(?<!-)harakiri'
    variables: [UWSGI_HARAKIRI]
    is_partial: threads > 1  # A request that ends in another thread cancels the timer.
    pattern: '(\d{1,6})'
    source: *options
  max_requests:
    flags: [-R, --max-requests]
    directive: '(?<!-)max-requests'
    variables: [UWSGI_MAX_REQUESTS]
    pattern: '(\d{1,9})'
    default: 0
    source: *options
  lazy_apps:
    switch: --lazy-apps
    directive: lazy-apps
    variables: [UWSGI_LAZY_APPS]
    pattern: '(?i)(true|false|[01]|yes|no|on|off)'
    source: *options
  sigterm_hook:
    directive: 'unix_signal:15'
    pattern: (gracefully_kill_them_all)
    source: the action of hook-master-start for SIGTERM
work.workers:
  formula: processes * threads
  source: "documented: each thread handles one request at a time"
work.forks: {value: true, source: "documented: each worker process runs the application, with its own connections"}
work.threads:
  formula: processes
  source: >-
    documented: the global interpreter lock lets a process run Python code on one CPU at a time
work.recycle:
  formula: >-
    {'requests': max_requests, 'preload': lazy_apps | lower not in ('true', '1', 'yes', 'on')}
    if max_requests else none
  source: "measured: the master forks the new worker at once. Documented: with lazy-apps, it loads the application"
image.listens_after:
  value: 64%
  source: >-
    measured with an application that takes 3 s to import. The share is lower for a larger one
image.drops_queued_requests:
  value: true
  source: "measured: a connection that no worker had accepted was reset"
image.shutdown_time:
  formula: "'drain' if sigterm_hook else '0s'"
  after_last_request: 0s
  source: >-
    measured: without the hook, it cuts off requests. Without --die-on-term it then reloads and is
    killed, which is simulated as an exit
callers.connection: {value: new, source: "measured: it closes each connection after its response"}
work.backlog: {formula: backlog, source: measured}
work.on_disconnect: {value: finish, source: measured}
work.queue: {value: 0, source: "measured: only a free worker accepts a connection"}
callers.timeout:
  formula: "harakiri ~ 's' if harakiri else none"
  option: harakiri
  setting: uWSGI's harakiri
  source: "measured: the worker is killed, and its request fails"
may_reject:
  - {match: max-worker-lifetime, source: "measured: all workers restart together, and 19% of the requests were slow"}
ignored:
  # The application, the process and its sockets.
  - '-[MswHTL]|ini|master|(http-?|uwsgi-)?socket|http|protocol|ch(mod|own)-socket|vacuum|strict'
  - 'module|wsgi(-file)?|callable|mount|manage-script-name|chdir|home|virtualenv|venv|pythonpath|pp|env'
  - 'plugins?|[ug]id|umask|pidfile|procname\S*|auto-procname|need-app|single-interpreter'
  - 'enable-threads|thunder-lock|die-on-term|no-orphans|py-call-osafterfork|static-\S+|check-static'
  - 'hook-master-start unix_signal:15 gracefully_kill_them_all'
  # Logs, and buffers that only an unusually large request fills.
  - 'disable-(logging|write-exception)|ignore-(sigpipe|write-errors)|stats(-http)?|memory-report'
  - 'harakiri-verbose|(-b|buffer-size) \d{4,}|post-buffering'
