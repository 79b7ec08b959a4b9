description: Puma on CRuby
role: app
priority: 2
images: [redmine]
commands: [puma, 'rails s(erver)?']
listen:
  'rails s(erver)?':
    host: {flags: [-b, --binding], variables: [BINDING]}
    port: {flags: [-p, --port]}
    source: rails server --help; the defaults depend on the environment and on config/puma.rb
variables: [RAILS_MAX_THREADS, PUMA_MAX_THREADS]
variable_prefix: PUMA_
version_images: []
connection_per_worker: true
work.backlog: {value: 1024, source: measured with Puma 5.6.5}
work.on_disconnect:
  value: skip-queued
  source: "measured with Puma 5.6.5 and 8.0.2: a thread skips a request whose socket is closed"
work.queue:
  formula: "1000000 if version >= (7,) else 0"
  source: >-
    measured: Puma 8.0.2 accepts every connection at once, and 5.6.5 only for a free thread. That
    it changed with 7.0 is assumed
work.keepalive_timeout:
  formula: "(persistent_timeout or (65 if version >= (7,) else 20)) ~ 's'"
  source: >-
    measured: 20 s with Puma 5.6.5, and 65 s with 8.0.2. That it changed with 7.0 is documented
image.shutdown_time: {after_last_request: 0s, source: "documented: docs/signals.md in Puma"}
image.stop_exit_code: {value: 1, source: "measured as PID 1 with Puma 5.6.5, with and without workers"}
options:
  persistent_timeout:
    variables: [PUMA_PERSISTENT_TIMEOUT]
    source: lib/puma/configuration.rb in Puma 7
  workers:
    flags: [-w, --workers]
    variables: [WEB_CONCURRENCY]
    pattern: '(\d{1,4})'
    per_core: [auto]
    default: 0
    source: >-
      lib/puma/configuration.rb and lib/puma/cli.rb in Puma; 0 means a single process
  threads:
    flags: [-t, --threads]
    variables: [RAILS_MAX_THREADS, PUMA_MAX_THREADS, MAX_THREADS]
    pattern: '(?:\d+:)?([1-9]\d{0,3})'
    default: 5
    source: >-
      lib/puma/configuration.rb and lib/puma/cli.rb in Puma; the config/puma.rb that Rails generates
      reads RAILS_MAX_THREADS
work.workers:
  formula: (workers or 1) * threads
  source: >-
    documented: each thread handles one request at a time
work.forks: {value: true, source: "documented: each worker process runs the application, with its own connections"}
work.threads:
  formula: workers or 1
  source: >-
    documented: the global VM lock lets a process run Ruby code on one CPU at a time
cost:
  cpu: [2ms, 10ms, 540ms]
  source: >-
    estimated (low confidence), because the cost depends on the application's own code. The only
    measured Rails application, Redmine, took 180 ms
ignored:
  - '-[eIpqvRsSVhPu]|-b(?!.*backlog)|binding|environment|dir|include|pid(file)?|state|tag|restart-cmd|using'
  - 'no-config|control-\S+|debug|silent|(no-)?redirect-\S+|early-hints|min-threads'
  - 'preload|prune-bundler|extra-runtime-dependencies'
