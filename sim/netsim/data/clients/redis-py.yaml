description: redis-py's Redis(host)
measured_on: redis-py 8.2.1
options:
  socket_timeout: {type: duration, default: 5s}
  socket_connect_timeout: {type: duration, default: 5s}
  retries: {type: count, default: 10}
  max_connections: {type: count, default: 100}
settings:
  connection.member: {value: sentinel, source: "redis/sentinel.py: discover_master starts at the last Sentinel that answered"}
  connection.on_promotion: {value: keep, source: "measured: it looks for the primary only when it connects"}
  connection:
    formula: "{'pool': max_connections, 'order': 'lifo'}"
    source: redis/connection.py
  connection.pool_timeout:
    value: 0s
    source: "measured: a full ConnectionPool raises MaxConnectionsError at once, without a retry"
  timeout: {formula: socket_timeout, source: "measured: the timeout closes the connection"}
  connection.timeout_from: {value: send, source: "documented: connecting has its own timeout"}
  connect_timeout: {formula: socket_connect_timeout, source: measured}
  retries:
    formula: >-
      {'max': retries, 'backoff': 0.02, 'max_backoff': 1.0, 'jitter': '100%',
      'retry_on': 'no-response'}
    source: ExponentialWithJitterBackoff in redis/backoff.py
fixes:
  dead_connection: {socket_timeout: 1s, socket_connect_timeout: 1s}
