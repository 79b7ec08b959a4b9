description: a dashboard
role: dashboard
priority: 140
image_contains: [alertmanager, unsee, karma, uptime-kuma]
cost:
  cpu: [2ms, 10ms, 50ms]
  source: >-
    estimated (low confidence): typical on a 3 GHz core; the true value depends on the request
