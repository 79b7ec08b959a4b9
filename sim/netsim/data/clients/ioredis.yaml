description: ioredis
measured_on: ioredis 6.2.0
options:
  commandTimeout: {type: duration}
  socketTimeout: {type: duration}
  connectTimeout: {type: duration, default: 10s}
  enableOfflineQueue: {type: flag, default: true}
  failoverDetector: {type: flag, default: false}
settings:
  connection.member: {value: sentinel, source: "documented: it asks the Sentinels, and starts at the last that answered"}
  connection.on_promotion:
    formula: "'close' if failoverDetector else 'keep'"
    source: "measured: only failoverDetector listens to the Sentinels"
  connection.streams: {value: 1000000, source: "documented: commands are pipelined"}
  connection.reconnect:
    formula: >-
      {'delay': 0.05, 'backoff': 0.1, 'multiplier': 2, 'max_backoff': 5.0, 'jitter': '0%',
      'offline_queue': enableOfflineQueue}
    source: "the default retryStrategy: 50 ms, doubling to at most 5 s"
  timeout:
    formula: commandTimeout or socketTimeout
    source: "measured: commandTimeout leaves the connection open"
  connection:
    formula: >-
      {'keepalive': {'interval': socketTimeout / 4, 'timeout': socketTimeout}}
      if socketTimeout and commandTimeout
      else {'on_timeout': 'close', 'timeout_from': 'send'} if socketTimeout else none
    source: >-
      measured: socketTimeout closes a connection on which a command gets no reply. Next to
      commandTimeout, a frequent keepalive stands for it
  connect_timeout: {formula: connectTimeout, source: measured}
  retries:
    formula: >-
      {'max': 20 if enableOfflineQueue else 0,
      'retry_on': 'no-response' if socketTimeout and not commandTimeout else 'connection-error'}
    source: >-
      documented: autoResendUnfulfilledCommands and maxRetriesPerRequest. A command is sent again
      only after a reconnection, and of the timeouts only socketTimeout causes one
fixes:
  dead_connection: {socketTimeout: 2s, connectTimeout: 2s}
