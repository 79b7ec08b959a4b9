description: a Go program
images: [consul*, vault*, prometheus*, alertmanager*, victoria*, thanos*, minio*, seaweedfs*,
  registry*, cockroach*, influxdb*, grafana*, loki*, tempo*, jaeger*, otel*, telegraf*,
  cloudflared*, nats*, node-exporter, mysqld-exporter, golang]
variables: [GOMAXPROCS]
open_files: 524288  # Package os raises the soft limit since Go 1.19.
options:
  gomaxprocs:
    variables: [GOMAXPROCS]
    source: >-
      https://pkg.go.dev/runtime; the default is never below the CPU limit, so it does not reduce
      the capacity
work.threads:
  formula: gomaxprocs
  source: >-
    documented: the number of threads that run Go code at once
