description: amqp-connection-manager with amqplib
measured_on: amqp-connection-manager 5.0.0
options:
  heartbeatIntervalInSeconds: {type: duration, default: 5s}
  reconnectTimeInSeconds: {type: duration}
settings:
  connection.member: {value: next, source: "AmqpConnectionManager.js: each attempt takes the next URL"}
  connection.on_promotion: {value: keep, source: "it knows nothing of a queue's leader"}
  connection.streams: {value: 1000000, source: "documented: all channels share one connection"}
  connection.keepalive:
    formula: "{'interval': heartbeatIntervalInSeconds, 'timeout': 2 * heartbeatIntervalInSeconds}"
    source: "lib/heartbeat.js in amqplib: two whole intervals without data"
  connection.reconnect:
    formula: >-
      {'delay': reconnectTimeInSeconds or heartbeatIntervalInSeconds,
      'backoff': reconnectTimeInSeconds or heartbeatIntervalInSeconds, 'multiplier': 1,
      'jitter': '0%', 'offline_queue': true}
    source: AmqpConnectionManager.js
