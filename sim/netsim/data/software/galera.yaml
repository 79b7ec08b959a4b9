description: MariaDB or MySQL with Galera
extends: [mariadb]
images: [mariadb-galera, percona-xtradb-cluster]
measured_on: MariaDB 10.11.19 with Galera 26.4.23
options:
  suspect_timeout_s:
    directive: 'evs\.suspect_timeout'
    pattern: '(?:PT)?([1-9]\d{0,3})(?:S.*)?'
    in_scripts: true
    default: 5
    source: https://galeracluster.com/library/documentation/galera-parameters.html
hides_members: true
replica_set.mode:
  value: multi-primary
  source: "documented: every member takes writes, and each write is ordered with all members"
replica_set.failover:
  formula: "{'uniform': {'low': suspect_timeout_s ~ 's', 'high': (suspect_timeout_s + 2) ~ 's'}}"
  source: >-
    documented: evs.suspect_timeout, plus evs.inactive_check_period and evs.join_retrans_period of
    up to 1 s each
replica_set.switchover:
  value: 0s
  source: "documented: a member that shuts down announces that it leaves"
