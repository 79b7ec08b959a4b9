description: Daphne
extends: [python]
role: app
commands: [daphne]
listen:
  daphne:
    address: {flags: [-e, --endpoint]}
    host: {flags: [-b, --bind], default: 127.0.0.1}
    port: {flags: [-p, --port], default: 8000}
    other: {flags: [-u, --unix-socket, --fd]}
    source: daphne --help
measured_on: Daphne 4.2.3
image.startup_cpu: {value: 1s, source: "measured with a minimal application"}
image.shutdown_time: {value: 0s, source: "measured: requests in progress are cut off"}
work.backlog: {value: 50, source: measured}
work.on_disconnect:
  value: finish
  source: >-
    measured with requests of 2 s. It ends a handler 10 s after the disconnect (documented:
    --application-close-timeout), which is not simulated
work.queue: {value: 1000000, source: "measured: it accepts every connection at once"}
work.keepalive_timeout: {value: 60s, source: measured}
work.threads:
  value: 1
  source: >-
    documented: the global interpreter lock lets a process run Python code on one CPU at a time
options:
  http_timeout:
    flags: [-t, --http-timeout]
    source: daphne/cli.py in Daphne 4.2.3
callers.timeout:
  formula: "http_timeout ~ 's' if http_timeout else none"
  option: http_timeout
  setting: Daphne's --http-timeout
  source: "measured: the request gets status 503"
ignored:
  - '-[hvs]|verbosity|access-log|root-path|proxy-headers\S*|(no-)?server-name|application-close-timeout'
