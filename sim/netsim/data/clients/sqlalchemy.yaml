description: SQLAlchemy's QueuePool with psycopg
extends: psycopg
measured_on: SQLAlchemy 2.1.10
options:
  pool_size: {type: count, default: 5}
  max_overflow: {type: count, default: 10}
  pool_timeout: {type: duration, default: 30s}
  pool_recycle: {type: duration}
  pool_pre_ping: {type: flag, default: false}
  pool_use_lifo: {type: flag, default: false}
settings:
  connection:
    formula: >-
      {'pool': pool_size + max_overflow, 'max_idle': pool_size, 'max_age': pool_recycle,
      'order': 'lifo' if pool_use_lifo else 'fifo', 'pool_timeout': pool_timeout}
    source: https://docs.sqlalchemy.org/en/20/core/pooling.html
  connection.on_error:
    value: discard_all
    source: "measured: after a restart of the database, only one call fails"
  connection.detect_close:
    formula: "'idle' if pool_pre_ping else 'on_use'"
    source: "measured: the ping finds a closed connection, but waits like any query on a silent one"
