what: PgBouncer with a pool of sessions
images: [pgbouncer]
measured: pgbouncer 1.18.0 on Debian 12
image.shutdown_time: {value: 0s, how: "measured: cuts queries"}
work.workers: {value: 20, how: "measured: connections to the server; who finds none waits"}
work.backlog: {value: 128, how: measured}
work.connections: {value: 100, how: "measured: max_client_conn; the next one gets an error"}
