description: PHP in Apache httpd with the prefork module
role: app
images: [wordpress, nextcloud, drupal, joomla, mediawiki, matomo, "php:apache"]
commands: [apache2-foreground]
default_port: 80
connection_per_worker: true
process_setting: MaxRequestWorkers
measured_on: Apache 2.4.72 with PHP 8.2
work.backlog: {value: 511, source: measured}
work.on_disconnect: {value: finish, source: measured}
work.queue: {value: 0, source: "measured: only a free worker accepts a connection"}
work.keepalive_timeout: {value: 5s, source: "measured: KeepAliveTimeout"}
ignored: ['-[Dfde]']
options:
  max_request_workers:
    directive: MaxRequestWorkers
    default: 150
    source: >-
      mpm_prefork.conf in Debian's apache2 package, which the official images use
work.forks: {value: true, source: "documented: each worker process runs the application, with its own connections"}
work.workers:
  formula: max_request_workers
  source: >-
    documented: each child handles one request at a time
cost:
  cpu: [1500us, 10ms, 200ms]
  source: >-
    estimated (low confidence), because the cost depends on the application's own code. DokuWiki
    took 6.7 ms, Adminer 8 ms, MediaWiki 44 ms and WordPress 52 to 80 ms
wakeup_fraction:
  value: 0.1
  log_sd: 1.0
  source: >-
    measured (medium confidence) in Apache: at saturation, Adminer, MediaWiki, DokuWiki, phpMyAdmin
    and Roundcube saved up to 13% of their CPU time per request
stop_signals: {usual: [SIGWINCH], cuts: [SIGTERM, SIGINT], source: documented}
image.shutdown_time:
  after_last_request: 0s
  source: "measured with Apache 2.4.72: on SIGWINCH, the image's stop signal, it finishes its requests"
image.startup_cpu:
  formula: "'100ms' if is_imported else none"
  source: assumed for an imported service (low confidence)
