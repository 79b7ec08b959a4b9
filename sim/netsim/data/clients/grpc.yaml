description: a gRPC channel with the defaults of the gRPC specification, as in Go and Java
# A server closes the connection at the third ping that comes too early, unless it has sent data
# since (handlePing in grpc-go; measured with grpc-js).
strikes_out: true
options:
  lb_policy: {type: [pick_first, round_robin], default: pick_first}
  keepalive_time: {type: duration}
  keepalive_timeout: {type: duration, default: 20s}
  initial_reconnect_backoff: {type: duration, default: 1s}
  max_reconnect_backoff: {type: duration, default: 120s}
  dns_min_time_between_resolutions: {type: duration, default: 30s}
  wait_for_ready: {type: flag, default: false}
  # These three are settings of the server.
  permit_keepalive_time: {type: duration, default: 5m}
  max_connection_age: {type: duration}
  max_concurrent_streams: {type: count, default: 1000000}
settings:
  connection.streams:
    formula: max_concurrent_streams
    source: "documented: a gRPC server does not limit streams by default"
  connection.balance:
    formula: lb_policy
    source: "measured: a channel has one connection to each address that it uses"
  connection.on_timeout:
    value: keep
    source: "measured: a deadline ends the stream and leaves the connection open"
  connection.max_age:
    formula: max_connection_age
    source: "measured: the server sends GOAWAY, and the client looks the name up again"
  connection.keepalive:
    formula: "{'interval': keepalive_time, 'timeout': keepalive_timeout} if keepalive_time else none"
    source: https://grpc.io/docs/guides/keepalive/
  connection.user_timeout:
    formula: keepalive_timeout if keepalive_time else none
    source: http2_client.go in grpc-go, and NettyClientTransport in grpc-java with epoll
  connection.reconnect:
    formula: >-
      {'backoff': initial_reconnect_backoff, 'max_backoff': max_reconnect_backoff,
      'offline_queue': wait_for_ready}
    source: https://github.com/grpc/grpc/blob/master/doc/connection-backoff.md
  connect_timeout:
    value: 20s
    source: MIN_CONNECT_TIMEOUT in https://github.com/grpc/grpc/blob/master/doc/connection-backoff.md
  dns.min_interval:
    formula: dns_min_time_between_resolutions
    source: "measured: lookups follow the end of a connection and are at least 30 s apart"
fixes:
  dead_connection: {keepalive_time: 10s, keepalive_timeout: 5s}
  round_robin: {lb_policy: round_robin}
