# Scripts that record its behavior: validation/behavior/aio-pika-*.sh
description: aio-pika's connect_robust()
measured_on: aio-pika 10.2.1
options:
  heartbeat: {type: duration, default: 60s}
  reconnect_interval: {type: duration, default: 5s}
settings:
  connection.member: {value: first, source: "documented: it takes one URL"}
  connection.on_promotion: {value: keep, source: "it knows nothing of a queue's leader"}
  connection.streams: {value: 1000000, source: "documented: all channels share one connection"}
  connection.keepalive:
    formula: "{'interval': heartbeat / 2, 'timeout': 3 * (heartbeat + 1)}"
    source: HEARTBEAT_GRACE_MULTIPLIER in aiormq/connection.py, checked twice in each heartbeat
  connection.reconnect:
    formula: >-
      {'delay': reconnect_interval, 'backoff': reconnect_interval, 'multiplier': 1, 'jitter': '0%',
      'offline_queue': true}
    source: aio_pika/robust_connection.py
fixes:
  dead_connection: {heartbeat: 5s}
