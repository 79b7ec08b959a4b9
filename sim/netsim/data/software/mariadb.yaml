description: MariaDB
extends: [database]
commands: [mysqld, mariadbd]
flag_variables: [MARIADB_EXTRA_FLAGS, MYSQL_EXTRA_FLAGS]
open_files: 524288  # It raises its own limit to fit max_connections.
images: [mariadb, mysql, mysql-server, percona, percona-server]
measured_on: mariadb 10.11.19 on Debian 12
image.shutdown_time: {value: 200ms, source: "measured: running queries are aborted"}
work.backlog: {value: 80, source: measured}
options:
  max_connections:
    directive: 'max[_-]connections'
    variables: [MYSQL_MAX_CONNECTIONS]
    default: 151
    source: >-
      https://mariadb.com/kb/en/server-system-variables/; the variable is that of the Red Hat
      images, and those with flags are Bitnami's
  primary:
    directive: 'wsrep[_-]cluster[_-]address'
    variables: [MARIADB_GALERA_CLUSTER_ADDRESS, CLUSTER_JOIN]
    pattern: '"?(?:gcomm://)?([\w.-]{1,253})(?:[,?"].*|:\d.*)?'
    source: >-
      https://galeracluster.com/library/documentation/mysql-wsrep-options.html; the variables are
      those of the Bitnami and Percona images
cluster: {software: galera, option: primary}
work.connections:
  formula: max_connections
  source: >-
    measured with the default: further connections get error 1040
ignored:
  - 'user|datadir|socket|bind-address|ssl\S*|skip-(name-resolve|log-bin|ssl|host-cache)|server-id|gtid-mode'
  - '\S*character-set\S*|collation-\S+|sql-mode|default-(authentication-plugin|time-zone)|mysql-native-password'
  - 'lower-case-table-names|explicit-defaults-for-timestamp|transaction-isolation|max-allowed-packet'
  - 'wsrep-(on|provider|cluster-name|node-\S+|sst-\S+|new-cluster)|innodb-autoinc-lock-mode|default-storage-engine'
  # Memory and files. Their cost is part of the time per query.
  - '(skip-)?innodb-(buffer-pool|log|flush|file|read-only-compressed)\S*|binlog-\S+|(slow-query|general)-log\S*'
