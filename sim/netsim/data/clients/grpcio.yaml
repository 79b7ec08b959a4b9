description: grpcio, the gRPC library for Python
extends: grpc
measured_on: grpcio 1.86.1
settings:
  connection.user_timeout:
    formula: keepalive_timeout if keepalive_time else none
    source: "measured: with keepalive, unacknowledged data or a SYN fails after keepalive_timeout"
