what: MariaDB
images: [mariadb, mysql, mysql-server, percona, percona-server]
measured: mariadb 10.11.19 on Debian 12
image.shutdown_time: {value: 200ms, how: "measured: cuts queries"}
work.backlog: {value: 80, how: measured}
work.connections: {value: 151, how: "measured: max_connections; the next one gets error 1040"}
