description: Redis
extends: [cache]
commands: [redis-server, valkey-server]
default_port: 6379
flag_variables: [REDIS_ARGS, REDIS_EXTRA_FLAGS, VALKEY_EXTRA_FLAGS]
images: [redis, redis-stack, redis-stack-server, valkey]
open_files: 524288  # It raises its own limit to fit maxclients.
measured_on: redis 7.0.15 on Debian 12
image.shutdown_time: {value: 100ms, source: measured}
work.backlog: {formula: backlog, source: measured with the default}
work.keepalive_timeout:
  formula: "idle_timeout ~ 's' if idle_timeout else none"
  source: "documented: timeout in redis.conf"
options:
  maxclients:
    directive: maxclients
    default: 10000
    source: >-
      redis.conf in Redis; the variables with flags are those of the redis-stack, Bitnami and Valkey
      images
  backlog:
    flags: [--tcp-backlog]
    default: 511
    source: redis.conf in Redis
  idle_timeout:
    flags: [--timeout]
    pattern: '(\d{1,7})'
    source: redis.conf in Redis
  primary:
    flags: [--replicaof, --slaveof]
    directive: replicaof|slaveof
    variables: [REDIS_MASTER_HOST, REDIS_PRIMARY_HOST, VALKEY_PRIMARY_HOST, VALKEY_MASTER_HOST]
    pattern: '([\w.-]{1,253})'
    in_scripts: true
    source: redis.conf in Redis; the variables are those of the Bitnami images
  cluster_enabled:
    directive: cluster-enabled
    variables: [REDIS_CLUSTER_ENABLED, VALKEY_CLUSTER_ENABLED]
    pattern: '(yes)'
    in_scripts: true
    source: redis.conf in Redis
cluster: {software: redis-cluster, option: cluster_enabled}
work.connections:
  formula: maxclients
  source: >-
    measured with the default: further connections get an error
work.threads:
  value: 1
  source: >-
    documented: commands run on one thread, also with io-threads;
    https://redis.io/docs/latest/operate/oss_and_stack/management/optimization/latency/
image.startup_cpu:
  formula: "'50ms' if is_imported else none"
  source: assumed for an imported service (low confidence), without data to load or recover
ignored:
  - 'requirepass|master(auth|user)|user|aclfile|protected-mode|tls-\S+|unixsocket\S*|include|loadmodule|tcp-keepalive'
  - 'dir|dbfilename|save|append(only|filename|dirname)|appendfsync (everysec|no)|databases|rename-command'
  - 'cluster-(config-file|announce-\S+|preferred-endpoint-type|node-timeout|require-full-coverage)'
  - 'maxmemory(-policy|-samples)?|notify-keyspace-events|(replica|slave)-(announce-\w+|read-only)|daemonize no'
