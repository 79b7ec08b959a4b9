description: a trace or log collector
role: tracing
priority: 170
image_contains: [grafana/loki, grafana-loki, jaeger, zipkin, tempo, otel, opentelemetry, logstash,
  graylog, fluentd, fluent-bit, vector, seq, sentry-relay, apm-server, pyroscope, aspire-dashboard, openobserve]
cost:
  cpu: [50us, 200us, 1ms]
  source: >-
    estimated (low confidence): typical on a 3 GHz core; the true value depends on the request
