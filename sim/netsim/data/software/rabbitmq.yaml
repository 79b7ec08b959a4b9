description: RabbitMQ
extends: [queue]
images: [rabbitmq]
data_under_hostname:
  unless_variable: RABBITMQ_NODENAME
  source: "documented: the data directory is named after the node, https://www.rabbitmq.com/docs/relocate"
work.backlog:
  value: 128
  source: >-
    documented: tcp_listen_options.backlog, https://www.rabbitmq.com/docs/configure
# The default of a queue's `redeliver`. Measured on RabbitMQ 4.2.5: the broker checks a connection
# once per heartbeat timeout of 60 s, and closes it after two intervals without data.
redeliver: {from: disconnect, after: 120s, heartbeat: 30s, sweep: 60s}
options:
  primary:
    directive: 'cluster_formation\.classic_config\.nodes\.1|join_cluster'
    variables: [RABBITMQ_CLUSTER_NODE_NAME, CLUSTER_WITH, JOIN_CLUSTER_HOST]
    pattern: '(?:\w+@)?([\w.-]{1,253})'
    in_scripts: true
    source: >-
      https://www.rabbitmq.com/docs/cluster-formation; the first variable is that of the Bitnami
      image
  replica_set:
    directive: 'cluster_formation\.(?:dns\.hostname|consul\.svc|etcd\.cluster_name)'
    pattern: '(?:tasks\.)?([\w.-]{1,64})'
    in_scripts: true
    source: the name by which the nodes of a cluster discover each other
  queue_type:
    directive: default_queue_type
    pattern: '(classic|quorum)'
    default: quorum
    source: >-
      assumed: the application decides. RabbitMQ's own default is classic,
      https://www.rabbitmq.com/docs/vhosts#default-queue-type
hides_members: true
cluster_remark: >-
  RabbitMQ is assumed to use quorum queues, unless its replica set has the option queue_type: classic.
  A classic queue is lost with its node
replica_set.mode:
  value: forwarding
  source: "documented: any node routes to the queue's leader, https://www.rabbitmq.com/docs/clustering"
replica_set.copies:
  formula: "1 if queue_type == 'classic' else none"
  source: "documented: a classic queue is on one node, https://www.rabbitmq.com/docs/classic-queues"
replica_set.while_unavailable:
  formula: "'fail' if queue_type == 'classic' else 'wait'"
  source: "measured: a message for a lost classic queue is rejected, and a quorum queue confirms it late"
replica_set.failover:
  value: {uniform: {low: 5500ms, high: 7500ms}}
  source: >-
    measured with a quorum queue on RabbitMQ 4.2.5: the failure detector notices a silent leader
replica_set.failover_after_exit:
  value: {uniform: {low: 200ms, high: 800ms}}
  source: "measured: a closed connection starts the election at once"
