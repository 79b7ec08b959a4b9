description: node-redis
measured_on: node-redis 6.4.0
options:
  connectTimeout: {type: duration, default: 5s}
  disableOfflineQueue: {type: flag, default: false}
settings:
  connection.streams: {value: 1000000, source: "documented: commands are pipelined"}
  connection.reconnect:
    formula: >-
      {'backoff': 0.05, 'multiplier': 2, 'max_backoff': 2.0, 'jitter': '0%',
      'offline_queue': not disableOfflineQueue}
    source: "the default reconnectStrategy: 50 ms, doubling to at most 2 s"
  connect_timeout: {formula: connectTimeout, source: documented}
