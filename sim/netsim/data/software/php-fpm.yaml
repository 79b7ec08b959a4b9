description: PHP-FPM
images: ["php:fpm", "wordpress:fpm", "nextcloud:fpm", "drupal:fpm", php-fpm]
commands: ['php-fpm[\d.]*']
default_port: 9000
role: app
priority: 2
variables: &variables
  [PHP_FPM_PM_MAX_CHILDREN, PHP_FPM_MAX_CHILDREN, FPM_PM_MAX_CHILDREN, PHP_MAX_CHILDREN,
  PM_MAX_CHILDREN]
connection_per_worker: true
variable_prefix: '(PHP_)?FPM_'
config_marker: '(?m)^(pm\b|\[(www|global)\])'
config_setting: '^\s*([a-z][\w.]*)(?:\[.*?\])?\s*=\s*(.*)'
process_setting: pm.max_children
stop_signals: {usual: [SIGQUIT], cuts: [SIGTERM, SIGINT], source: documented}
image.startup_cpu: {value: 30ms, source: measured with PHP 8.2.37}
image.drops_queued_requests:
  value: true
  source: "measured: three workers finished their requests, and the three queued ones were reset"
image.shutdown_time:
  formula: "'drain' if process_control_timeout else '0s'"
  after_last_request: 0s
  source: >-
    measured with PHP 8.2.37: on SIGQUIT, the image's stop signal, it cuts off requests unless
    process_control_timeout is set
options:
  terminate_timeout:
    directive: request_terminate_timeout
    pattern: '(\d{1,6})s?'
    source: sapi/fpm/www.conf.in in php-src
  process_control_timeout:
    directive: process_control_timeout
    variables: [PHP_FPM_PROCESS_CONTROL_TIMEOUT]
    pattern: '(\d{1,5})[sm]?'
    default: 0
    source: sapi/fpm/php-fpm.conf.in in php-src
  max_children:
    directive: 'pm\.max_children'
    variables: *variables
    default: 5
    source: >-
      sapi/fpm/www.conf.in in php-src; the variables are conventions of images that fill in a
      template, and the official image reads none
  pm:
    directive: pm
    variables: [PHP_FPM_PM, PHP_FPM_PM_CONTROL, PHP_FPM_PM_TYPE, FPM_PM]
    pattern: (static|dynamic|ondemand)
    default: dynamic
    source: &www sapi/fpm/www.conf.in in php-src
  start_servers:
    directive: 'pm\.start_servers'
    variables: [PHP_FPM_PM_START_SERVERS, PHP_FPM_START_SERVERS, FPM_PM_START_SERVERS, PM_START_SERVERS]
    default: 2
    source: *www
  min_spare_servers:
    directive: 'pm\.min_spare_servers'
    variables: [PHP_FPM_PM_MIN_SPARE_SERVERS, PHP_FPM_MIN_SPARE_SERVERS, FPM_PM_MIN_SPARE_SERVERS, PM_MIN_SPARE_SERVERS]
    default: 1
    source: *www
  max_spare_servers:
    directive: 'pm\.max_spare_servers'
    variables: [PHP_FPM_PM_MAX_SPARE_SERVERS, PHP_FPM_MAX_SPARE_SERVERS, FPM_PM_MAX_SPARE_SERVERS, PM_MAX_SPARE_SERVERS]
    default: 3
    source: *www
work.spare_workers:
  formula: >-
    {'start': start_servers, 'min': min_spare_servers, 'max': max_spare_servers} if pm == 'dynamic' else none
  source: >-
    measured with PHP 8.4.27: the stock pool grew by one child a second. Documented: with ondemand,
    a child is forked as soon as a request arrives
work.forks: {value: true, source: "documented: each worker process runs the application, with its own connections"}
work.workers:
  formula: max_children
  source: >-
    documented: each child handles one request at a time
work.backlog:
  value: 4096
  source: >-
    measured with PHP 8.4.27: listen.backlog is -1 on Linux, so net.core.somaxconn applies
work.on_disconnect: {value: finish, source: "measured with a script that writes its output at its end"}
work.queue: {value: 0, source: "measured: only a free worker accepts a connection"}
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
callers.timeout:
  formula: "terminate_timeout ~ 's' if terminate_timeout else none"
  option: terminate_timeout
  setting: PHP-FPM's request_terminate_timeout
  source: "documented: the child is killed"
ignored:
  - '-[FORycngp]|nodaemonize|daemonize no|force-stderr|allow-to-run-as-root|fpm-config|pid|prefix|include'
  - 'user|group|listen\.(owner|group|mode)|chdir|env|clear-env|security\.\S+|ping\.\S+|pm\.status-\S+'
  - '(pm[.-])?(process-idle-timeout|max-requests)'  # Measured: a child is replaced at once, without an error.
  - '(error-|slow)log|access\.\S+|request-slowlog-\S+|\w+-workers-output'
  - 'php-(admin-)?(value|flag)'
