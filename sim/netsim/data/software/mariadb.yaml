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
work.connections:
  formula: max_connections
  source: >-
    measured with the default: further connections get error 1040
