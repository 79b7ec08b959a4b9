description: PostgreSQL with Patroni
extends: [postgres]
commands: [patroni, 'patroni\.py']
images: [patroni, '*-patroni', 'patroni-*', 'spilo*']
variables: [PATRONI_NAME, PATRONI_SCOPE]
priority: 1
votes_in: etcd
measured_on: Patroni 4.1.5 with PostgreSQL 18.6
options:
  replica_set:
    directive: scope
    variables: [PATRONI_SCOPE, SCOPE]
    pattern: '([\w.-]{1,64}),?'
    in_scripts: true
    default: patroni
    source: https://patroni.readthedocs.io/en/latest/ENVIRONMENT.html; SCOPE is that of Spilo
  ttl:
    directive: 'ttl"?'
    pattern: '([1-9]\d{0,3})[,}]*'
    in_scripts: true
    default: 30
    source: >-
      bootstrap.dcs in the configuration file, PATRONI_CONFIGURATION or SPILO_CONFIGURATION;
      https://patroni.readthedocs.io/en/latest/dynamic_configuration.html
  loop_wait:
    directive: 'loop_wait"?'
    pattern: '([1-9]\d{0,3})[,}]*'
    in_scripts: true
    default: 10
    source: next to ttl
replica_set.failover:
  formula: >-
    {'uniform': {'low': ([ttl - loop_wait, 0] | max + 1) ~ 's', 'high': (ttl + 2) ~ 's'}}
  source: >-
    measured: the leader key expires ttl after its last renewal, which is up to loop_wait old, and
    the promotion takes 1 to 2 s
replica_set.switchover:
  value: {uniform: {low: 2500ms, high: 6s}}
  source: >-
    measured: Patroni releases the leader key after PostgreSQL has stopped. The range is from the
    fastest of five trials to the median of the three on a very busy machine
replica_set.known_by:
  value: data
  source: "measured: a leader that restarts before its key expires starts PostgreSQL as the primary"
replica_set.voters:
  value: []
  source: the members do not vote. List the services of etcd under voters
faster_failover:
  options: {ttl: 20, loop_wait: 5}
  settings: ttl to 20, loop_wait to 5 and retry_timeout to 5 with patronictl edit-config
