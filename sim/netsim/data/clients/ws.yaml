description: the ws package for Node.js, without reconnection code
measured_on: ws 8.23.4
settings:
  session.stop_on:
    value: disconnect
    source: "measured: it sends neither pings nor TCP keepalives, and never reconnects"
