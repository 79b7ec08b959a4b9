description: mysql2's PoolCluster
measured_on: mysql2 3.27.0
options:
  connectionLimit: {type: count, default: 10}
  connectTimeout: {type: duration, default: 10s}
  removeNodeErrorCount: {type: count, default: 5}
  restoreNodeTimeout: {type: duration}
settings:
  connection:
    formula: "{'pool': connectionLimit, 'order': 'lifo', 'member': 'each', 'on_promotion': 'keep'}"
    source: "lib/pool_cluster.js: a pool for each host, used in turn"
  connect_timeout: {formula: connectTimeout, source: documented}
  retries:
    value: {max: 10, retry_on: no-connection, other_backend: true}
    source: "lib/pool_cluster.js: canRetry repeats a failure to connect while a host is left"
  passive_check:
    formula: >-
      {'max_fails': removeNodeErrorCount, 'fail_timeout': restoreNodeTimeout or '24h',
      'eject_single': true}
    source: "lib/pool_cluster.js: without restoreNodeTimeout, a removed host never comes back"
