description: etcd3 for Node.js
extends: grpc-js
measured_on: etcd3 1.1.2
settings:
  connection.member: {value: each, source: "lib/connection-pool.js: a channel for each host"}
  retries:
    value: {max: 3, retry_on: no-response, other_backend: true}
    source: "lib/connection-pool.js: the default policy retries a recoverable error on another host"
