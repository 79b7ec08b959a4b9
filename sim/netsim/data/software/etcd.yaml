description: etcd
extends: [go, database]
commands: [etcd]
images: [etcd*]
measured_on: etcd 3.4.16
quorum_check:
  pattern: 'etcdctl\b.*\b(endpoint health|cluster-health)|/(health|readyz)(?![\w/?])'
  source: https://etcd.io/docs/v3.6/op-guide/monitoring/#health-check
options:
  primary:
    flags: [--initial-cluster, -initial-cluster]
    variables: [ETCD_INITIAL_CLUSTER]
    pattern: '(?:[^=]+=\w+://)?([\w.-]{1,253})(?:[:,/].*)?'
    source: https://etcd.io/docs/v3.5/op-guide/configuration/
  election_timeout_ms:
    flags: [--election-timeout]
    variables: [ETCD_ELECTION_TIMEOUT]
    default: 1000
    source: https://etcd.io/docs/v3.5/tuning/
replica_set.failover:
  formula: >-
    {'uniform': {'low': election_timeout_ms ~ 'ms', 'high': (2 * election_timeout_ms) ~ 'ms'}}
  source: "measured: one to two election timeouts, whether the leader is killed or silent"
replica_set.switchover:
  value: 100ms
  source: >-
    estimated (low confidence): the leader transfers its leadership on SIGTERM, which takes about one
    heartbeat interval
replica_set.mode:
  value: forwarding
  source: "documented: a follower forwards writes to the leader, https://etcd.io/docs/v3.5/faq/"
replica_set.while_unavailable:
  value: fail
  source: "documented: writes that were sent to a lost leader time out, https://etcd.io/docs/v3.5/op-guide/failures/"
hides_members: true
