description: a dashboard
role: dashboard
priority: 140
image_contains: [alertmanager, unsee, karma, uptime-kuma, gatus, glances, goaccess, beszel, signoz]
cost:
  cpu: [300us, 10ms, 200ms]
  source: >-
    estimated (low confidence): these are web applications of all kinds, so the range is that of a
    custom application
