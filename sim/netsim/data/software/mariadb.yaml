description: MariaDB
images: [mariadb, mysql, mysql-server, percona, percona-server]
measured_on: mariadb 10.11.19 on Debian 12
image.shutdown_time: {value: 200ms, source: "measured: running queries are aborted"}
work.backlog: {value: 80, source: measured}
work.connections:
  value: 151
  source: >-
    measured: max_connections; further connections get error 1040
