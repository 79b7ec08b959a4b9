description: a ClientSession of aiohttp
measured_on: aiohttp 3.14
options:
  limit: {type: count, default: 100}
  keepalive_timeout: {type: duration, default: 15s}
  total: {type: duration, default: 5m}
  connect: {type: duration}
settings:
  connection:
    formula: >-
      {'pool': limit or 10000, 'max_idle': limit or 10000, 'order': 'fifo', 'idle':
      keepalive_timeout}
    source: >-
      measured: the order, and a close after 29 s. It stops reusing a connection after 15 s
      (aiohttp/connector.py)
  timeout: {formula: total, source: DEFAULT_TIMEOUT in aiohttp/client.py}
  connection.pool_timeout:
    formula: connect
    source: "documented: ClientTimeout.connect includes the wait for a full pool, and is unset by default"
  connect_timeout:
    formula: "[connect or 30.0, 30.0] | min"
    source: DEFAULT_TIMEOUT in aiohttp/client.py
