description: EventSource (server-sent events) in Node.js
measured_on: Node.js 26.10 and eventsource 5.1.7
options:
  # The server sets it with the field "retry" of the event stream.
  retry: {type: duration, default: 3s}
settings:
  connection.keepalive:
    value: {interval: 60s, timeout: 10s, tcp: true}
    source: "measured: TCP keepalive starts after 60 idle seconds, and gives up 10 s later"
  connection.reconnect:
    formula: "{'delay': retry, 'backoff': retry, 'max_backoff': retry, 'multiplier': 1, 'jitter': '0%'}"
    source: "measured: a fixed interval without jitter"
  session.stop_on:
    value: error_status
    source: "measured: any status other than 200 closes it permanently"
  connect_timeout:
    value: 10s
    source: "documented: connectTimeout of undici"
