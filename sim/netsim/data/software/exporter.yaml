description: a metrics exporter
role: exporter
priority: 280
image_contains: [exporter, cadvisor, statsd, pushgateway]
service_names: [exporter]
cost:
  cpu: [1ms, 5ms, 20ms]
  source: >-
    estimated (low confidence): typical on a 3 GHz core; the true value depends on the request
