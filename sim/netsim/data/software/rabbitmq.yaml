description: RabbitMQ
extends: [queue]
images: [rabbitmq]
work.backlog:
  value: 128
  source: >-
    documented: tcp_listen_options.backlog, https://www.rabbitmq.com/docs/configure
# The default of a queue's `redeliver`. Measured on RabbitMQ 4.2.5: the broker checks a connection
# once per heartbeat timeout of 60 s, and closes it after two intervals without data.
redeliver: {from: disconnect, after: 120s, heartbeat: 30s, sweep: 60s}
