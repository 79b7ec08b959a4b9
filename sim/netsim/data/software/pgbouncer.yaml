description: PgBouncer in session pooling mode
extends: [database-proxy]
images: [pgbouncer]
measured_on: pgbouncer 1.18.0 on Debian 12, and 1.26.1 with c-ares 1.34
image.shutdown_time:
  formula: >-
    '1h' if version >= (1, 23) else '0s'
  source: >-
    measured: 1.18 aborts running queries. Since 1.23 (its changelog), SIGTERM closes the port and
    waits for the clients to disconnect, so with pooled clients it runs until it is killed
image.stop_exit_code:
  formula: "none if version >= (1, 23) else 1"
  source: measured as PID 1 with PgBouncer 1.18
image.keeps_connections:
  formula: "'all' if version >= (1, 23) else none"
  source: "documented: the changelog of PgBouncer 1.23"
calls.limit:
  formula: >-
    {'concurrency': 20, 'queue_timeout': '120s',
    'hold': 'connection' if has_known_pools() else 'request'}
  source: >-
    measured: default_pool_size and query_wait_timeout. A client keeps its server connection until
    it disconnects, which is simulated only if the scenario gives the clients' pool sizes
calls.dns:
  formula: >-
    {'cache': true} if version >= (1, 23) else none
  source: >-
    measured on 1.26.1: c-ares keeps an answer for its TTL despite dns_max_ttl. The version is
    inferred: c-ares has had that cache by default since 1.31, which is as old as PgBouncer 1.23
work.backlog: {value: 128, source: measured}
work.on_disconnect:
  value: cancel
  source: >-
    measured on 1.26.1: a client that leaves frees its place in the queue or in the pool. Its server
    connection is closed, and PostgreSQL finishes the query
work.queue: {value: 1000000, source: "documented: it is one event loop"}
options:
  max_client_conn:
    directive: max_client_conn
    variables: [MAX_CLIENT_CONN, PGBOUNCER_MAX_CLIENT_CONN]
    default: 100
    source: https://www.pgbouncer.org/config.html
work.connections:
  formula: max_client_conn
  source: >-
    measured: max_client_conn; further connections get an error
image.startup_cpu:
  formula: "'50ms' if is_imported else none"
  source: assumed for an imported service (low confidence)
