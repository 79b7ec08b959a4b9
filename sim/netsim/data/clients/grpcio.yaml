description: grpcio, the gRPC library for Python
extends: grpc
measured_on: grpcio 1.86.1
settings:
  connection.user_timeout:
    formula: keepalive_timeout if keepalive_time else none
    source: "measured: with keepalive, unacknowledged data or a SYN fails after keepalive_timeout"
# Measured: its calls of 60 s survive pings every 10 s, because it sends only two without data.
strikes_out: false
