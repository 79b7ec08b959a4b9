description: PHP-FPM with the default www pool
images: ["php:fpm", "wordpress:fpm", "nextcloud:fpm", "drupal:fpm", php-fpm]
work.workers: {value: 5, source: "documented: pm.max_children in sapi/fpm/www.conf.in of php-src"}
work.backlog: {value: 511, source: "documented: listen.backlog in the same file"}
