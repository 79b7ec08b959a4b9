description: Gitea or Forgejo
extends: [app, go]
priority: 120
image_contains: [gitea, forgejo]
typical_callees: [database]
measured_on: Gitea 1.25.5 with PostgreSQL 17
cost:
  cpu: [12ms, 35ms, 100ms]
  memory: 240MiB
  calls:
    database: {count: 37, cpu: [80us, 220us, 900us]}
  source: >-
    measured on a 2.6 GHz Xeon: 31 to 38 ms per page including its git processes, 215 to 262 MiB,
    and 37 transactions that take 7 to 9 ms in total, or 20 to 25 ms when connections churn. The
    ranges allow for other CPUs and pages
