description: DokuWiki
extends: [app]
priority: 120
image_contains: [dokuwiki]
measured_on: DokuWiki 2022-07-31a and PHP 8.2
cost:
  cpu: [1700us, 6700us, 20ms]
  memory: 80MiB
  source: >-
    measured at saturation on a 2.0 GHz Xeon (medium confidence): 6.7 ms for a cached page. The
    range, a quarter to three times that, allows for other CPUs and requests
