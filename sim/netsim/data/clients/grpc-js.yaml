description: "@grpc/grpc-js, the gRPC library for Node.js"
extends: grpc
measured_on: "@grpc/grpc-js 1.14.7"
settings:
  connect_timeout:
    value: null
    source: "measured: an attempt to connect lasts until the kernel gives up"
  connection.user_timeout:
    formula: none
    source: "documented: Node.js cannot set TCP_USER_TIMEOUT"
