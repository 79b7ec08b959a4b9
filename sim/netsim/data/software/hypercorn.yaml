# Scripts that record its behavior: validation/behavior/hypercorn-*.sh
description: hypercorn
extends: [python]
role: app
commands: [hypercorn]
listen:
  hypercorn:
    address: {flags: [-b, --bind, --insecure-bind], directive: '(?:insecure_)?bind'}
    host: {default: 127.0.0.1}
    port: {default: 8000}
    source: hypercorn --help
config_argument: ' (-c|--config)[ =](?:file:)?(?P<file>\S+)'
config_setting: '^([a-z]\w*) *= *(.*)'
variable_prefix: HYPERCORN_
images: [hypercorn]
version_images: [python]
measured_on: hypercorn 0.18.0 on Debian 12
image.startup_time: {value: 2.8s, source: measured}
image.startup_cpu: {value: 1.1s, source: "measured with a minimal application"}
image.shutdown_time:
  formula: "'0s' if workers | default(1) > 1 else 'drain'"
  after_last_request: 0s
  source: "measured: as soon as one of several workers has no request left, the others are ended"
image.drain_timeout:
  formula: "graceful_timeout ~ 's' if version < (3, 12) else none"
  source: >-
    measured: on Python 3.11, requests that are still running then get status 500. On 3.13, it waits
    for them whatever the timeout, because asyncio's wait_closed() does since 3.12 (documented)
work.backlog: {formula: backlog, source: measured}
work.on_disconnect: {value: finish, source: measured}
work.queue: {value: 1000000, source: "measured: it accepts every connection at once"}
options:
  workers:
    flags: [-w, --workers]
    directive: workers
    default: 1
    source: &main hypercorn/__main__.py in hypercorn 0.18.0, which reads no variable
  keep_alive:
    flags: [--keep-alive]
    directive: keep_alive_timeout
    default: 5
    source: *main
  graceful_timeout:
    flags: [--graceful-timeout]
    directive: graceful_timeout
    default: 3
    is_partial: true  # Its effect depends on the release of Python.
    source: *main
  backlog:
    flags: [--backlog]
    directive: backlog
    default: 100
    source: *main
  max_requests:
    flags: [--max-requests]
    directive: max_requests
    pattern: '(\d{1,9})'
    default: 0
    source: *main
  max_requests_jitter:
    flags: [--max-requests-jitter]
    directive: max_requests_jitter
    pattern: '(\d{1,9})'
    default: 0
    source: *main
  is_wsgi:
    argument: '(\S*\.)?wsgi(:\S+)?'
    pattern: (true|false)
    source: >-
      hypercorn/utils.py in hypercorn 0.18.0 for the prefix `wsgi:`; a module of that name is a
      convention
work.workers:
  formula: "workers * [cores + 4, 32] | min if is_wsgi == 'true' else none"
  source: "measured on two CPUs, and documented: WSGI runs in the default thread pool of asyncio"
work.forks: {value: true, source: "documented: each worker process runs the application, with its own connections"}
work.threads:
  formula: workers
  source: >-
    documented: the global interpreter lock lets a process run Python code on one CPU at a time
work.recycle:
  formula: "{'requests': max_requests, 'jitter': max_requests_jitter} if max_requests else none"
  source: "measured: the port stays open, and requests wait for the new worker"
work.keepalive_timeout: {formula: "keep_alive ~ 's'", source: measured}
ignored:
  - '-[hgkpmu]|application-path|worker-class|pid(-path)?|user|group|umask|root-path|debug|(use-)?reload(er)?'
  - '(access|error)-?log\S*|statsd-\S+|ca-certs|(key|cert)file\S*|ciphers|quic-bind'
