# Scripts that record its behavior: validation/behavior/asyncpg-*.sh
description: asyncpg's connection pool
measured_on: asyncpg 0.32.0
options:
  min_size: {type: count, default: 10}
  max_size: {type: count, default: 10}
  command_timeout: {type: duration}
  timeout: {type: duration, default: 60s}
  acquire_timeout: {type: duration}  # The timeout of Pool.acquire().
settings:
  connection.member: {value: first, source: "documented: it tries the hosts in their order"}
  connection.on_promotion: {value: keep, source: "it looks for the primary only when it connects"}
  connection:
    formula: "{'pool': max_size, 'min_size': [min_size, max_size] | min, 'order': 'lifo', 'idle': 300.0}"
    source: >-
      https://magicstack.github.io/asyncpg/current/api/; measured: it notices when an idle
      connection is closed
  connection.pool_timeout: {formula: acquire_timeout, source: "documented: no limit by default"}
  timeout:
    formula: command_timeout
    source: >-
      documented. The second wait, for the cancellation of the query, is not modeled, so real
      outages are longer
  connection.timeout_from: {value: send, source: "documented: connecting has its own timeout"}
  connect_timeout: {formula: timeout, source: documented}
fixes:
  dead_connection: {command_timeout: 5s, timeout: 2s}
