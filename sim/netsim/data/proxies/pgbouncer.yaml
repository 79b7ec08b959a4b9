# The format is described in data/README.md.
language: pgbouncer.ini
source: https://www.pgbouncer.org/config.html, and measurements of PgBouncer 1.26.1
confidence: high
time_unit: s
file_argument: '(?<![\w./-])([\w./-]+\.ini)\b'
files:
  - /etc/pgbouncer/pgbouncer.ini
  - /bitnami/pgbouncer/conf/pgbouncer.ini
  - /opt/bitnami/pgbouncer/conf/pgbouncer.ini
file_names: 'pgbouncer.*\.ini'
mounts: 'pgbouncer(/conf)?$|\.ini$'
variable: '\$\{(?P<name>\w+)\}'
# The variables of the images edoburu/pgbouncer, bitnami/pgbouncer and pgbouncer/pgbouncer.
environment:
  host: '(DB|POSTGRESQL|DATABASES)_HOST'
  default_host: postgresql
  urls: 'DATABASE_URLS?'
  databases: 'DATABASES|PGBOUNCER_DSN_\d+'
  setting: '(?:PGBOUNCER_)?(\w*POOL_(?:MODE|SIZE)|MAX_\w+_CONNECTIONS|(?:SERVER|QUERY|CLIENT|IDLE|DNS)_\w*(?:TIMEOUT|LIFETIME|RETRY|TTL))'

rules:
  - match: 'host .*'
    set: {limit.concurrency: 20}
  - match: 'host .*'
    if: "'server_login_retry' not in given"
    omits: server_login_retry (the default)
  # A client waits for a connection to any host.
  - match: 'host .*'
    if: is_pool
    set: {retries.try_all_backends: true, retries.retry_on: no-connection}
  - match: 'pool_mode (?i:transaction|statement)'
    set: {limit.hold: request}
  # The preset simulates session pooling.
  - match: '(?:host .*|pool_mode (?i:session))'
    if: name == 'pool_mode' or 'pool_mode' not in given
    omits: session pooling for clients without a given pool size
  # There is a pool for each database and user. One of each is assumed.
  - match: 'default_pool_size (\d+)'
    set: &size
      limit.concurrency: =number(value) or 1000000
      connection.pool: =number(value) or 1000000
  - match: 'pool_size (\d+)'
    set: *size
  - match: 'max_(?:db|user)_connections (\d+)'
    if: 0 < number(value) < number(given.get('pool_size', given.get('default_pool_size', 20)))
    set: *size
  - match: 'min_pool_size (\d+)'
    set: {connection.min_size: =number(value)}
  - match: 'query_wait_timeout (\S+)'
    set: {limit.queue_timeout: =time(value), limit.queue: 1000000}
  - match: 'query_timeout (\S+)'
    set: {timeout: =time(value)}
  - match: 'server_connect_timeout (\S+)'
    set: {connect_timeout: =time(value)}
  - match: 'server_idle_timeout (\S+)'
    set: {connection.idle: =time(value)}
  - match: 'server_lifetime ([1-9]\S*)'
    set: {connection.max_age: =time(value)}
  - match: server_lifetime 0
    set: {connection: new}
  - match: 'tcp_user_timeout (\d+)'
    set: {connection.user_timeout: =time(value ~ 'ms')}

ignored:
  # Read by the software preset, or turned off.
  - 'max_client_conn|\w+ 0$'
  - 'port|dbname|user|password|listen_(addr|port)|unix_socket_\w+|auth_\w+|\w+_users|\w+_tls_\w+'
  - '(sys)?log\w*|verbose|pidfile|stats_period|\w+_parameters|application_name\w*|client_encoding'
  - 'datestyle|timezone|server_reset_query\w*|max_prepared_statements|reserve_pool_timeout'
