description: a connection pooler
extends: [database]
priority: 260
image_contains: [pgbouncer, pgpool, proxysql, pgcat]
cost:
  cpu: [50us, 200us, 2ms]
  source: >-
    estimated (low confidence): typical on a 3 GHz core; the true value depends on the request
stateless: true
