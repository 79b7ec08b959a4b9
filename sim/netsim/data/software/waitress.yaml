# Scripts that record its behavior: validation/behavior/waitress-*.sh
description: waitress
extends: [python]
role: app
commands: [waitress-serve]
listen:
  waitress-serve:
    address: {flags: [--listen]}
    host: {flags: [--host], default: 0.0.0.0}
    port: {flags: [--port], default: 8080}
    other: {flags: [--unix-socket]}
    source: waitress-serve --help
connection_per_worker: true
images: [waitress]
measured_on: waitress 3.0.2 on Debian 12
image.startup_time: {value: 600ms, source: measured}
image.shutdown_time: {value: never, source: "measured: it keeps serving until it is killed"}
work.backlog: {formula: backlog, source: measured}
work.on_disconnect:
  formula: "'skip-queued' if lookahead else 'finish'"
  source: "measured: it notices a closed connection only with --channel-request-lookahead"
work.queue:
  formula: "[connection_limit - 2 - threads, 0] | max"
  source: "measured: it accepts connections up to its limit, which includes two internal sockets"
work.keepalive_timeout:
  formula: channel_timeout ~ 's'
  source: "measured: it closes a connection at its next cleanup, which is up to 30 s later"
options:
  threads:
    flags: [--threads]
    default: 4
    source: &adjustments waitress/adjustments.py in waitress 3.0.2
  backlog:
    flags: [--backlog]
    default: 1024
    source: *adjustments
  channel_timeout:
    flags: [--channel-timeout]
    default: 120
    source: *adjustments
  lookahead:
    flags: [--channel-request-lookahead]
    pattern: '(\d{1,6})'
    default: 0
    source: *adjustments
  connection_limit:
    flags: [--connection-limit]
    default: 100
    is_partial: connection_limit < 100  # Idle connections count too.
    source: *adjustments
work.workers:
  formula: "[threads, [connection_limit | default(100) - 2, 1] | max] | min"
  source: >-
    measured: it accepts no connection beyond its limit, which includes two internal sockets
work.threads:
  value: 1
  source: >-
    documented: the global interpreter lock lets a process run Python code on one CPU at a time
ignored:
  - 'app|call|ipv4|(no-)?ipv6|unix-socket-perms|url-(scheme|prefix)|ident|\S*trusted-proxy\S*|asyncore-\S+'
  - 'no-log-socket-errors|(no-)?expose-tracebacks|cleanup-interval'
  # Buffers, and limits that only an unusually large request reaches.
  - '(recv|send)-bytes|(in|out)buf-\S+|max-request-header-size \d{4,}|max-request-body-size \d{7,}'
