description: Apache Cassandra
extends: [database]
images: [cassandra]
options:
  primary:
    variables: [CASSANDRA_SEEDS]
    pattern: '([\w.-]{1,253})(?:[:,].*)?'
    source: the official and the Bitnami image
cluster_remark: The failover of Cassandra follows its documentation, and was not compared with a real cluster
replica_set.mode:
  value: multi-primary
  source: "documented, not measured: any node coordinates a request. All are assumed to hold all data"
replica_set.failover:
  value: 0s
  source: "documented, not measured: a write does not wait for more replicas than its consistency level"
replica_set.steps_down:
  value: false
  source: "documented, not measured: there are no elections"
replica_set.while_unavailable:
  value: fail
  source: "documented, not measured: UnavailableException"
