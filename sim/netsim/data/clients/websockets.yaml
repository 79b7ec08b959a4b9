description: Python's websockets, reconnecting with "async for"
measured_on: websockets 17.4
options:
  ping_interval: {type: duration, default: 20s}
  ping_timeout: {type: duration, default: 20s}
  close_timeout: {type: duration, default: 10s}
  open_timeout: {type: duration, default: 10s}
settings:
  connection.keepalive:
    formula: "{'interval': ping_interval, 'timeout': ping_timeout + close_timeout}"
    source: "measured: after a ping has timed out, it also waits for the closing handshake"
  connection.reconnect:
    value: {backoff: 3100ms, multiplier: 1.618, jitter: 0%, max_backoff: 90s}
    source: backoff in websockets/client.py; the first attempt follows the loss at once
  session.first_backoff:
    value: {uniform: {high: 5s}}
    source: backoff in websockets/client.py
  timeout:
    formula: open_timeout
    source: "measured: an attempt to reach a dead address takes this long"
fixes:
  dead_sessions: {ping_interval: 5s, ping_timeout: 5s, close_timeout: 1s}
