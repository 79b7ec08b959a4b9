# How `netsim import --traces` interprets spans.
attributes:
  source: >-
    The OpenTelemetry semantic conventions before and after version 1.21, the OpenTracing
    conventions and Zipkin's core tags. One trace often mixes them. No other attribute is read
  confidence: high
  # The attributes that can hold each fact.
  names:
    method: [http.request.method, http.method]
    route: [http.route]
    url: [url.full, http.url]
    path: [url.path, http.target, http.path]
    query: [url.query]
    status: [http.response.status_code, http.status_code]
    resend_count: [http.request.resend_count, http.resend_count]
    rpc_service: [rpc.service]
    rpc_method: [rpc.method]
    host: [server.address, net.peer.name, peer.hostname, http.host]
    port: [server.port]
    peer_ip: [network.peer.address, net.peer.ip, net.sock.peer.addr, peer.ipv4]
    peer_port: [network.peer.port, net.peer.port, net.sock.peer.port, peer.port]
    peer_service: [peer.service, service.peer.name]
    system: [db.system.name, db.system, db.type, messaging.system]
    operation: [db.operation.name, db.operation]
    statement: [db.query.text, db.statement, sql.query]
    destination: [messaging.destination.name, messaging.destination, message_bus.destination, kafka.topic]
    message_operation: [messaging.operation.type, messaging.operation, celery.action]
    job: [celery.task_name, messaging.sidekiq.job_class]
    kind: [span.kind]
    error: [error]
    status_code: [otel.status_code]
    scope: [otel.scope.name, otel.library.name]
    sampler: [sampler.type]
    sampler_parameter: [sampler.param]
    trace_state: [w3c.tracestate]
    service: [service.name]
    container: [container.id, container.name, k8s.pod.name]
    machine: [host.name, hostname]
connection_spans:
  source: >-
    recorded with SQLAlchemy and with Node's pg, ioredis, net and dns; the others are from the
    documentation of their instrumentations
  confidence: medium
  # Names of spans that open a connection or wait for a pool. They and their children are no calls.
  patterns:
    - '(?:[\w.-]+[.: ])?(?:connect|getconnection|acquire|reset_session|dial)(?: \S+)?'
    - dns\.\w+|http\.(?:dns|getconn|tls|headers|send|receive)|sql\.rows|redis-connect
housekeeping_statements:
  source: recorded with asyncpg, ioredis and SQLAlchemy; the manuals of Redis and MongoDB
  confidence: medium
  # Statements that a driver sends by itself, for a handshake or to reset a pooled connection.
  patterns:
    - select pg_advisory_unlock_all\(|discard all|reset all|select pg_catalog\.version\(
    - (?:hello|client|auth|info|ismaster|saslstart|saslcontinue)(?:\s|$)
session_statements:
  source: recorded with Django and psycopg; Django's MySQL backend
  confidence: medium
  # Statements that a driver sends once on each new connection, which often has no span itself.
  patterns:
    - select set_config\('timezone'|set time zone|set names |set session transaction isolation level
in_process_databases:
  source: their documentation. A query is a function call, so it counts as the service's own time
  confidence: high
  patterns: ['sqlite3?', h2, hsqldb, derby, duckdb]
