description: Redmine
extends: [app]
priority: 120
image_contains: [redmine]
typical_callees: [database]
measured_on: Redmine 5.0.4, Puma 5.6 and PostgreSQL 15
cost:
  cpu: [45ms, 180ms, 540ms]
  memory: 180MiB
  calls:
    database: {count: 34, cpu: [170us, 680us, 2ms]}
  source: >-
    measured at saturation on a 2.0 GHz Xeon (low confidence, 16 requests): 180 ms for an issue or a
    list of issues, and 34 statements that take 23 ms in total. The range, a quarter to three times
    that, allows for other CPUs and requests
