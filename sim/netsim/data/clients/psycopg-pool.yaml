description: psycopg_pool's ConnectionPool
extends: psycopg
measured_on: psycopg_pool 3.3.4
options:
  min_size: {type: count, default: 4}
  max_size: {type: count}
  max_lifetime: {type: duration, default: 1h}
  check: {type: flag, default: false}
settings:
  connection:
    formula: "{'pool': max_size or min_size, 'min_size': min_size, 'max_age': max_lifetime}"
    source: https://www.psycopg.org/psycopg3/docs/api/pool.html
  connection.detect_close:
    formula: "'idle' if check else 'on_use'"
    source: >-
      measured: each connection fails once. The pauses that `check` makes between closed
      connections are not modeled
