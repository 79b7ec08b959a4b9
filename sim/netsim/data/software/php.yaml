description: a PHP program without PHP-FPM or Apache
commands: ['(?<! )(franken)?php[\d.]*']
priority: -1
