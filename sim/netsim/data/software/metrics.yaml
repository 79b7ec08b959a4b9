description: a metrics database
role: metrics
priority: 180
image_contains: [prometheus, victoria, thanos, mimir, graphite]
service_names: [prometheus]
cost:
  cpu: [1ms, 5ms, 25ms]
  source: >-
    estimated (low confidence): typical on a 3 GHz core; the true value depends on the request
typical_callees: [exporter]
