description: a message broker
role: queue
priority: 200
image_contains: [rabbitmq, kafka, nats, redpanda, activemq, artemis, pulsar, mosquitto, emqx,
  beanstalkd, nsqd, zeromq]
service_names: [rabbit, kafka, broker, queue-server, activemq]
cost:
  cpu: [50us, 150us, 500us]
  source: >-
    estimated (low confidence): typical on a 3 GHz core; the true value depends on the request
