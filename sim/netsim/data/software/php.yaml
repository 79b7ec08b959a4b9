description: a PHP program without PHP-FPM or Apache
commands: ['(?<! )(franken)?php[\d.]*', '(?<! )(artisan|yii|spark) serve', '(?<! )(cake|wp) server']
priority: -1
measured_on: PHP 8.2
options:
  is_server:
    switch: -S
    argument: '\S*(artisan|yii|spark) serve|\S*console server:(run|start)|\S*(cake(\.php)?|wp(-cli\.phar)?) server|\S*think run'
    pattern: (true|false)
    source: the flag that starts the built-in web server, and the commands of frameworks that run it (their manuals)
  workers:
    variables: [PHP_CLI_SERVER_WORKERS]
    default: 1
    source: https://www.php.net/manual/en/features.commandline.webserver.php
work.forks: {value: true, source: "documented: each worker process runs the application, with its own connections"}
work.workers:
  formula: "workers if is_server == 'true' else none"
  source: "measured with the default: the built-in server handles one request at a time"
work.on_disconnect: {value: finish, source: measured}
work.queue: {value: 0, source: "measured: only a free worker accepts a connection"}
callers.connection:
  formula: "'new' if is_server == 'true' else none"
  source: "measured: it closes each connection after its response"
