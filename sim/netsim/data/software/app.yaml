description: a custom application
role: app
image.startup_cpu:
  formula: "'2s' if is_imported else none"
  is_assumed: true
  source: >-
    assumed for an imported service (low confidence). Minimal applications took from 0.02 s
    (PHP-FPM) to 1.8 s (npm start), and real ones load more code or run migrations first
work.on_disconnect:
  formula: "'finish' if is_imported else none"
  source: >-
    assumed (medium confidence): of the measured application servers, only Puma notices by itself
    that a client has left
work.queue:
  formula: "0 if is_imported else none"
  source: "assumed (low confidence): only a free worker accepts a connection"
cost:
  cpu: [300us, 10ms, 200ms]
  source: >-
    estimated (low confidence), because the cost depends on the application's own code. Fifteen
    measured applications took from 0.4 ms (Express) to 180 ms (Redmine), with a median of 7 ms
wakeup_fraction:
  value: 0.23
  log_sd: 1.0
  source: >-
    measured (low confidence): 0.7 ms of 3 ms, the median saving at saturation of programs of any
    runtime that take less than 5 ms per request
slow_startup:
  value: 10s
  source: >-
    assumed (low confidence): how much longer a start can take than the preset says, as with a
    migration or a busy node
# Replaces a missing `image.shutdown_time` of a database, cache, broker or other data store.
data_store_shutdown_time:
  formula: "'0s' if is_imported else none"
  is_guessed: true
  source: >-
    estimated (medium confidence): PostgreSQL, MariaDB, MongoDB, Redis and Memcached all stop serving
    within a second of their stop signal
# The options that are harmless in any program. `listen` decides whether an address is reachable.
ignored:
  - 'help|version|verbose|quiet|log[\w.-]*|host|hostname|port|-p \d+|bind|listen|addr|address'
  - 'config \S+\.(ya?ml|json|toml|ini|conf|cfg)'
  - '-m [a-z_][\w.]*|-[uOB]'  # Those of Python's interpreter.
