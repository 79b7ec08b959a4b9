description: PostgreSQL
extends: [database]
commands: ['(?<!(?:\w|-) )postgres']
default_port: 5432
flag_variables: [POSTGRESQL_EXTRA_FLAGS]
images: [postgres, postgresql, postgis, timescale, timescaledb, timescaledb-ha, pgvector]
measured_on: postgresql 15 on Debian 12
process_per_connection: true
image.shutdown_time:
  value: 100ms
  source: >-
    measured: SIGINT, the image's stop signal, aborts running queries
work.backlog: {value: 244, source: measured}
work.on_disconnect:
  formula: "'cancel' if connection_check else 'finish'"
  source: >-
    measured: a query goes on, and keeps its connection slot. With client_connection_check_interval,
    it ends at the next check, which is simulated without that delay
options:
  connection_check:
    directive: 'client[_-]connection[_-]check[_-]interval'
    pattern: '(\d{1,7})(?:m?s)?'
    source: https://www.postgresql.org/docs/current/runtime-config-connection.html
  max_connections:
    flags: [-N]
    directive: 'max[_-]connections'
    variables: [POSTGRESQL_MAX_CONNECTIONS]
    default: 100
    source: >-
      https://www.postgresql.org/docs/current/app-postgres.html; the variable is that of the Bitnami
      and Red Hat images
work.connections:
  formula: max_connections
  source: >-
    measured with the default: further connections get an error
work.connect_cpu:
  value: 12ms
  source: >-
    measured with PostgreSQL 17: behind Django, a request takes 14 to 17 ms with a new connection
    and 2.9 ms with a kept one
image.startup_cpu:
  formula: "'300ms' if is_imported else none"
  source: assumed for an imported service (low confidence), without data to load or recover
setting_flag: -c
ignored:
  - '-[Dhikp]|(config|hba|ident)-file|data-directory|listen-addresses|ssl\S*|password-encryption|timezone'
  # Memory, the planner and the write-ahead log. Their cost is part of the time per query.
  - '-B|shared-(buffers|preload-libraries)|\S*work-mem|effective-\S+|\w+-page-cost|default-statistics-target'
  - '\S*wal-\S+|checkpoint-\S+|archive-\S+|hot-standby\S*|max-replication-slots|pg-stat-statements\.\S+|track-\S+'
