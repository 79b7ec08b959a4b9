description: PgBouncer in session pooling mode
extends: [database-proxy]
images: [pgbouncer]
measured_on: pgbouncer 1.18.0 on Debian 12
image.shutdown_time: {value: 0s, source: "measured: running queries are aborted"}
work.workers: {value: 20, source: "measured: server connections; clients wait if none is free"}
work.backlog: {value: 128, source: measured}
work.connections:
  value: 100
  source: >-
    measured: max_client_conn; further connections get an error
