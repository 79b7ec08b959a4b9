description: the WebSocket class of Node.js, without reconnection code
measured_on: Node.js 26.10
extends: ws
settings:
  connection.keepalive:
    value: {interval: 60s, timeout: 200ms, tcp: true}
    source: "measured: it gives up 60 s after the last data. That this is TCP keepalive is inferred"
