description: WordPress
extends: [cms]
priority: 120
image_contains: [wordpress]
measured_on: WordPress 6.8.12 with the default theme, PHP 8.4 with opcache, and MariaDB 11.8
cost:
  cpu: [25ms, 65ms, 200ms]
  memory: 65MiB
  calls:
    database: {count: 35, cpu: [120us, 300us, 900us]}
  source: >-
    measured on a 2.6 GHz Xeon: 52 to 80 ms per page, 35 statements that take 10 to 11.5 ms in
    total, and 40 MiB plus 5 MiB for each of five children. The ranges allow for other CPUs, themes
    and plug-ins, but not for a page cache
