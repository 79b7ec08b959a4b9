description: a Go program
images: [consul*, vault*, prometheus*, alertmanager*, victoria*, thanos*, minio*, seaweedfs*,
  registry*, cockroach*, influxdb*, grafana*, loki*, tempo*, jaeger*, otel*, telegraf*,
  cloudflared*, nats*, node-exporter, mysqld-exporter, golang]
variables: [GOMAXPROCS]
open_files: 524288  # Package os raises the soft limit since Go 1.19.
image.shutdown_time:
  formula: "'drain' if sigterm_handler == 'true' else '0s'"
  after_last_request: 0s
  source: >-
    documented in os/signal: without a handler, the runtime exits at once; a handler is assumed to
    wait for the requests
image.stop_exit_code:
  formula: "none if sigterm_handler == 'true' else 2"
  source: >-
    measured as PID 1 with Go 1.19 and 1.26, without a handler; a handler is assumed to exit with 0
calls.dns:
  value: {next_address: 15s}
  source: >-
    measured with Go 1.26 and two addresses, between which net/http divides its dial timeout of 30 s
options:
  sigterm_handler:
    pattern: (true|false)
    source: stated by the user
  gomaxprocs:
    variables: [GOMAXPROCS]
    source: >-
      https://pkg.go.dev/runtime; the default is never below the CPU limit, so it does not reduce
      the capacity
work.threads:
  formula: gomaxprocs
  source: >-
    documented: the number of threads that run Go code at once
work.queue:
  value: 1000000
  source: "measured with Go 1.26: net/http accepts every connection at once"
wakeup_fraction:
  value: 0.7
  log_sd: 0.6
  source: >-
    measured (medium confidence): at saturation, SeaweedFS, the Docker registry, Caddy, Prometheus
    and Traefik saved 41% to 56% of their CPU time per request
image.startup_cpu:
  formula: "'200ms' if is_imported else none"
  source: assumed for an imported service (low confidence)
