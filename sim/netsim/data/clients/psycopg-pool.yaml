description: psycopg_pool's ConnectionPool
extends: psycopg
measured_on: psycopg_pool 3.3.4
options:
  min_size: {type: count, default: 4}
  max_size: {type: count}
  timeout: {type: duration, default: 30s}
  max_lifetime: {type: duration, default: 1h}
  check: {type: flag, default: false}
settings:
  connection:
    formula: >-
      {'pool': max_size or min_size, 'min_size': min_size, 'max_age': max_lifetime,
      'pool_timeout': timeout}
    source: https://www.psycopg.org/psycopg3/docs/api/pool.html
  connection.detect_close: {value: on_use, source: "measured: each closed connection fails once"}
  retries:
    formula: >-
      {'max': 6, 'backoff': 0.5, 'retry_on': 'connection-error'} if check
      else {'max': 5, 'backoff': 1.0, 'retry_on': 'no-connection'}
    source: >-
      approximates AttemptWithBackoff in psycopg_pool/base.py: a caller waits for up to 30 s while
      the pool reconnects after 1, 2, 4... s, and `check` sleeps 0, 1, 2... s between connections
