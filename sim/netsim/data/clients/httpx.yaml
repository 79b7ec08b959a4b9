description: a Client of httpx
measured_on: httpx 0.29
options:
  max_connections: {type: count, default: 100}
  max_keepalive_connections: {type: count, default: 20}
  keepalive_expiry: {type: duration, default: 5s}
  timeout: {type: duration, default: 5s}
  pool_timeout: {type: duration}  # Timeout(pool=...)
settings:
  connection:
    formula: >-
      {'pool': max_connections or 10000, 'max_idle': max_keepalive_connections, 'order':
      'first_free', 'idle': keepalive_expiry}
    source: >-
      measured: the order. The other values are from httpx/_config.py
  timeout: {formula: timeout, source: "httpx/_config.py, where it applies to each phase of a request"}
  connection.pool_timeout: {formula: pool_timeout or timeout, source: httpx/_config.py}
  connection.timeout_from:
    formula: "none if has_own_timeout else 'send'"
    source: "httpx/_config.py: the pool and connecting have their own timers"
  connect_timeout: {formula: timeout, source: httpx/_config.py}
