description: Redis or Valkey Sentinel
extends: [cache]
commands: [redis-sentinel, valkey-sentinel, '(?:redis|valkey)-server(?: \S+)* --sentinel']
variables: [SENTINEL_QUORUM, SENTINEL_DOWN_AFTER]
priority: 1
stateless: true
monitors: redis
open_files: 524288  # It raises its own limit to fit maxclients.
measured_on: Valkey 9.1.0
options:
  replica_set:
    directive: '(?i:sentinel) monitor'
    variables: [REDIS_MASTER_SET, VALKEY_PRIMARY_SET, VALKEY_MASTER_SET]
    pattern: '([\w.-]{1,64})'
    in_scripts: true
    default: mymaster
    source: sentinel.conf; the REDIS_ and VALKEY_ variables are those of the Bitnami images
  primary:
    directive: '(?i:sentinel) monitor \S+'
    variables: [REDIS_MASTER_HOST, REDIS_PRIMARY_HOST, VALKEY_PRIMARY_HOST, VALKEY_MASTER_HOST]
    pattern: '([\w.-]{1,253})'
    in_scripts: true
    source: sentinel.conf
  quorum:
    directive: '(?i:sentinel) monitor \S+ \S+ \S+'
    variables: [REDIS_SENTINEL_QUORUM, VALKEY_SENTINEL_QUORUM, SENTINEL_QUORUM]
    pattern: '([1-9]\d?)'
    in_scripts: true
    default: 2
    source: sentinel.conf
  down_after_ms:
    directive: 'down-after-milliseconds \S+'
    variables: [REDIS_SENTINEL_DOWN_AFTER_MILLISECONDS, VALKEY_SENTINEL_DOWN_AFTER_MILLISECONDS,
      SENTINEL_DOWN_AFTER]
    pattern: '([1-9]\d{0,6})'
    in_scripts: true
    default: 30000
    source: sentinel.conf
replica_set.failover:
  formula: >-
    {'uniform': {'low': (down_after_ms + 400) ~ 'ms', 'high': (down_after_ms + 1600) ~ 'ms'}}
  source: >-
    measured: down-after-milliseconds plus about 1 s, whether the primary is killed or silent
replica_set.announcement:
  value: {uniform: {low: 3s, high: 4500ms}}
  source: >-
    inferred from measurements: clients that wait for +switch-master resume about 4 s after the new
    primary accepts writes
replica_set.voters:
  value: []
  source: the Sentinels vote, not the members. List their services under voters
replica_set.quorum:
  formula: quorum
  source: >-
    documented: a failover needs the quorum and a majority of the Sentinels;
    https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/
replica_set.known_by:
  value: address
  source: >-
    measured: a primary that answers at its address again before down-after-milliseconds has passed
    keeps its role, and the replicas copy its data even if it has none
replica_set.steps_down:
  value: false
  source: "documented: a primary serves without Sentinels, unless min-replicas-to-write is set"
faster_failover:
  options: {down_after_ms: 5000}
  settings: down-after-milliseconds to 5000 in sentinel.conf
ignored: ['sentinel']
