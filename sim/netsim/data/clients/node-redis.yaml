description: node-redis
measured_on: node-redis 6.4.0
options:
  connectTimeout: {type: duration, default: 5s}
  disableOfflineQueue: {type: flag, default: false}
settings:
  connection.member: {value: sentinel, source: "documented: createSentinel() asks the Sentinels"}
  connection.on_promotion: {value: close, source: "measured: createSentinel() follows the Sentinels"}
  connection.subscription:
    value: {interval: 30s, timeout: 10s}
    source: >-
      it subscribes at one Sentinel, on an idle connection with DEFAULT_KEEPALIVE_INITIAL_DELAY.
      Node.js then sends 10 probes, 1 s apart
  connection.streams: {value: 1000000, source: "documented: commands are pipelined"}
  connection.reconnect:
    formula: >-
      {'backoff': 0.125, 'max_backoff': 2.1, 'jitter': '20%',
      'offline_queue': not disableOfflineQueue}
    source: >-
      approximates the default reconnectStrategy: 50 ms, doubling to at most 2 s, plus a random 0 to
      200 ms
  connection.reconnect.multiplier: {value: 1.65, source: part of the same approximation}
  connect_timeout: {formula: connectTimeout, source: documented}
