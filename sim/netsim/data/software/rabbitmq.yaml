description: RabbitMQ
extends: [queue]
images: [rabbitmq]
work.backlog:
  value: 128
  source: >-
    documented: tcp_listen_options.backlog, https://www.rabbitmq.com/docs/configure
