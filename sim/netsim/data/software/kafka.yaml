description: Apache Kafka
extends: [queue, jvm]
images: [kafka, kafka-native, cp-kafka]
work.workers:
  value: 8
  source: >-
    documented: num.io.threads, https://kafka.apache.org/documentation/#brokerconfigs
work.backlog: {value: 50, source: "documented: socket.listen.backlog.size, on the same page"}
options:
  primary:
    variables: [KAFKA_CONTROLLER_QUORUM_VOTERS, KAFKA_CFG_CONTROLLER_QUORUM_VOTERS]
    pattern: '(?:\d+@)?([\w.-]{1,253})(?:[:,].*)?'
    source: https://kafka.apache.org/documentation/#brokerconfigs_controller.quorum.voters
  replica_set:
    variables: [KAFKA_ZOOKEEPER_CONNECT, KAFKA_CFG_ZOOKEEPER_CONNECT]
    pattern: '([\w.-]{1,64})(?:[:,/].*)?'
    source: brokers with the same ZooKeeper are one cluster
cluster_remark: The failover of Kafka follows its documentation, and was not compared with a real cluster
replica_set.mode:
  value: multi-primary
  source: >-
    documented, not measured: each broker leads some partitions, and with acks=all a write waits
    for all replicas. Each partition is assumed to be on three brokers
replica_set.failover:
  value: {uniform: {low: 7s, high: 10s}}
  source: "documented, not measured: broker.session.timeout.ms is 9 s from a heartbeat, one every 2 s"
replica_set.switchover:
  value: 0s
  source: "documented, not measured: controlled.shutdown.enable moves the leaders first"
