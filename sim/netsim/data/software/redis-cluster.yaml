description: Redis or Valkey Cluster
extends: [redis]
images: [redis-cluster, valkey-cluster]
measured_on: Valkey 9.1.0
options:
  node_timeout_ms:
    directive: cluster-node-timeout
    pattern: '([1-9]\d{0,6})'
    in_scripts: true
    default: 15000
    source: redis.conf in Redis
  full_coverage:
    directive: cluster-require-full-coverage
    pattern: '(yes|no)'
    in_scripts: true
    default: 'yes'
    source: redis.conf in Redis
  cluster_replicas:
    directive: cluster-replicas
    variables: [REDIS_CLUSTER_REPLICAS, VALKEY_CLUSTER_REPLICAS]
    pattern: '(\d)'
    in_scripts: true
    source: redis-cli --cluster create; the variables are those of the Bitnami images
setup_command: cluster-replicas
replica_set.shards:
  value: 3
  source: "documented: the smallest cluster, https://valkey.io/topics/cluster-tutorial/"
replica_set.needs_all_shards:
  formula: full_coverage == 'yes'
  source: "documented: cluster-require-full-coverage"
replica_set.while_unavailable:
  value: fail
  source: "documented: the error CLUSTERDOWN"
replica_set.failover:
  formula: >-
    {'uniform': {'low': (node_timeout_ms + 500) ~ 'ms',
    'high': (node_timeout_ms * 1.5 + 1000) | round | int ~ 'ms'}}
  source: >-
    documented: a ping goes out within half the node timeout and stays unanswered for a whole one,
    and a replica then waits 500 to 1,000 ms; https://valkey.io/topics/cluster-spec/
replica_set.known_by:
  value: data
  source: "documented: a node keeps its ID and its slots in nodes.conf"
faster_failover:
  options: {node_timeout_ms: 5000}
  settings: cluster-node-timeout to 5000
