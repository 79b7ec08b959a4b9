description: a metrics database
role: metrics
priority: 180
image_contains: [prometheus, victoria, thanos, mimir, graphite]
service_names: [prometheus]
cost:
  cpu: [300us, 5ms, 100ms]
  source: >-
    estimated (low confidence): Prometheus 2.42 took 1.3 ms per query on a 2.0 GHz Xeon, but with
    less than a minute of data. The cost grows with the number of samples that a query reads
typical_callees: [exporter]
