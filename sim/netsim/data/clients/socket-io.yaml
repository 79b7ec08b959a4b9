description: socket.io-client over WebSocket
measured_on: socket.io-client 4.8.4
options:
  reconnection: {type: flag, default: true}
  reconnectionDelay: {type: duration, default: 1s}
  reconnectionDelayMax: {type: duration, default: 5s}
  timeout: {type: duration, default: 20s}
  # These two are settings of the server.
  pingInterval: {type: duration, default: 25s}
  pingTimeout: {type: duration, default: 20s}
settings:
  connection.keepalive:
    formula: "{'interval': pingInterval, 'timeout': pingTimeout}"
    source: "measured: the client gives up when both times have passed since the last ping"
  session.pings_from:
    value: server
    source: https://socket.io/docs/v4/how-it-works/#disconnection-detection
  connection.reconnect:
    formula: >-
      {'delay': {'uniform': {'low': [0.5 * reconnectionDelay, reconnectionDelayMax] | min,
      'high': [1.5 * reconnectionDelay, reconnectionDelayMax] | min}},
      'backoff': 2 * reconnectionDelay, 'multiplier': 2, 'jitter': '50%',
      'max_backoff': reconnectionDelayMax}
    source: "measured: each wait is twice as long, with 50% jitter that applies before the maximum"
  session.stop_on:
    formula: "'never' if reconnection else 'disconnect'"
    source: https://socket.io/docs/v4/client-options/
  timeout:
    formula: timeout
    source: "measured: an attempt to reach a dead address takes this long"
fixes:
  dead_sessions: {pingInterval: 10s, pingTimeout: 5s}
  reconnect_storm: {reconnectionDelay: 5s, reconnectionDelayMax: 30s}
