description: MongoDB
extends: [database]
commands: [mongod]
images: [mongo, mongodb, mongodb-community-server, percona-server-mongodb]
image.shutdown_time:
  value: 100ms
  source: >-
    measured with MongoDB 8.3.7, alone and as the only member of a replica set: it takes no write
    later than 0.1 s after SIGTERM, and exits after 2 s
work.backlog:
  value: 128
  source: >-
    documented: --listenBacklog in mongod --help, https://jira.mongodb.org/browse/DOCS-15619
options:
  replica_set:
    flags: [--replSet]
    directive: replSetName
    variables: [MONGODB_REPLICA_SET_NAME, MONGO_REPLICA_SET_NAME]
    pattern: '([\w.-]{1,64})(?:/.*)?'
    source: >-
      https://www.mongodb.com/docs/manual/reference/program/mongod/; the MONGODB_ variables are those
      of the Bitnami image
  primary:
    variables: [MONGODB_INITIAL_PRIMARY_HOST, MONGODB_PRIMARY_HOST]
    pattern: '([\w.-]{1,253})'
    source: the Bitnami image
  member_mode:
    variables: [MONGODB_REPLICA_SET_MODE]
    pattern: '(primary|secondary|arbiter|hidden)'
    source: the Bitnami image
  election_timeout_ms:
    directive: 'electionTimeoutMillis"?'
    pattern: '([1-9]\d{0,6})[,})\]]*'
    in_scripts: true
    default: 10000
    source: settings.electionTimeoutMillis in rs.initiate() or rs.reconfig()
replica_set_uri: 'replicaSet='
setup_command: electionTimeoutMillis
driver: mongodb
replica_set.failover:
  formula: >-
    {'uniform': {'low': election_timeout_ms ~ 'ms',
    'high': (election_timeout_ms * 1.15) | round | int ~ 'ms'}}
  source: >-
    measured with MongoDB 8.3.7: the election timeout plus up to 15%, also if the primary's
    connections are reset
replica_set.switchover:
  value: {uniform: {low: 500ms, high: 1600ms}}
  source: "measured: the primary steps down on SIGTERM"
replica_set.confirmations:
  value: auto
  source: "documented: https://www.mongodb.com/docs/manual/reference/mongodb-defaults/"
replica_set.catch_up:
  value: {uniform: {low: 6500ms, high: 12s}}
  source: >-
    measured (tests/data/client_outages): after a silent failure, majority writes resume this long
    after the election, when the other secondary has given up its old sync source
faster_failover:
  options: {election_timeout_ms: 3000}
  settings: settings.electionTimeoutMillis to 3000 with rs.reconfig()
ignored:
  - '-f|bind-ip\S*|dbpath|auth|noauth|keyFile|tls\S*|ipv6|storageEngine|wiredTigerCacheSizeGB|oplogSize'
  - '(no)?journal|smallfiles|directoryperdb'
