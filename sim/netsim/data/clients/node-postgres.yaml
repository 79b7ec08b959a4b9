description: the connection pool of node-postgres (pg)
measured_on: node-postgres 8.23.1
options:
  max: {type: count, default: 10}
  idleTimeoutMillis: {type: duration, default: 10s}
  connectionTimeoutMillis: {type: duration}
  query_timeout: {type: duration}
  keepAlive: {type: flag, default: false}
  keepAliveInitialDelayMillis: {type: duration, default: 7200s}
settings:
  connection.on_promotion: {value: keep, source: "it knows nothing of a promotion"}
  connection:
    formula: "{'pool': max, 'order': 'lifo', 'idle': idleTimeoutMillis}"
    source: https://node-postgres.com/apis/pool
  connection.keepalive:
    formula: >-
      {'interval': keepAliveInitialDelayMillis, 'timeout': 10.0, 'tcp': true} if keepAlive else none
    source: "documented: Node.js sends 10 probes, 1 s apart"
  timeout: {formula: query_timeout, source: "measured: the timeout closes the connection"}
  connection.timeout_from: {value: send, source: "measured: query_timeout covers neither connecting nor the pool"}
  connection.pool_timeout:
    formula: connectionTimeoutMillis
    source: "measured: it also ends the wait for a full pool, which otherwise has no limit"
  connect_timeout:
    formula: connectionTimeoutMillis
    source: "measured: without it, an attempt to connect lasts until the kernel gives up"
fixes:
  dead_connection: {query_timeout: 5s, connectionTimeoutMillis: 2s}
