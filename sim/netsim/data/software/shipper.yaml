description: a log or metrics shipper
role: shipper
priority: 160
image_contains: [promtail, filebeat, metricbeat, telegraf, logspout, alloy, heartbeat, journalbeat]
cost:
  cpu: [50us, 200us, 1ms]
  source: >-
    estimated (low confidence): typical on a 3 GHz core; the true value depends on the request
