description: Apache Kafka
extends: [queue, jvm]
images: [kafka, kafka-native, cp-kafka]
work.workers:
  value: 8
  source: >-
    documented: num.io.threads, https://kafka.apache.org/documentation/#brokerconfigs
work.backlog: {value: 50, source: "documented: socket.listen.backlog.size, on the same page"}
