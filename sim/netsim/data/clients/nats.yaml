description: nats-py or nats.js
measured_on: nats-py 2.17.0 and nats.js 3.5.0
options:
  ping_interval: {type: duration, default: 120s}
  max_outstanding_pings: {type: count, default: 2}
  reconnect_time_wait: {type: duration, default: 2s}
  connect_timeout: {type: duration, default: 2s}
  noRandomize: {type: flag, default: false}
settings:
  connection.member:
    formula: "'next' if noRandomize else 'random'"
    source: "documented: the client shuffles its servers, and goes on to the next after a failure"
  connection.on_promotion: {value: keep, source: "measured: only its pings end a connection"}
  connection.streams: {value: 1000000, source: "documented: all messages share one connection"}
  connection.keepalive:
    formula: "{'interval': ping_interval, 'timeout': ping_interval * max_outstanding_pings}"
    source: "measured: the client gives up when one more ping would be outstanding than allowed"
  connection.reconnect:
    formula: "{'backoff': reconnect_time_wait, 'multiplier': 1, 'offline_queue': true}"
    source: "measured: the client tries the next server at once"
  connect_timeout: {formula: connect_timeout, source: documented}
fixes:
  dead_connection: {ping_interval: 5s}
