description: MediaWiki
extends: [cms]
priority: 120
image_contains: [mediawiki]
measured_on: MediaWiki 1.39.17 with APCu, PHP 8.2 and MariaDB 10.11
cost:
  cpu: [11ms, 44ms, 130ms]
  memory: 110MiB
  calls:
    database: {count: 14, cpu: [55us, 220us, 660us]}
  source: >-
    measured at saturation on a 2.0 GHz Xeon (medium confidence): 44 ms for a page in the parser
    cache, and 14 statements on two new connections that take 3.1 ms in total. The range, a quarter
    to three times that, allows for other CPUs and requests
