description: Adminer
extends: [tool]
priority: 245
image_contains: [adminer]
measured_on: Adminer 4.8.1, PHP 8.2 and MariaDB 10.11
cost:
  cpu: [2ms, 8ms, 24ms]
  memory: 50MiB
  calls:
    database: {count: 13, cpu: [58us, 230us, 690us]}
  source: >-
    measured at saturation on a 2.0 GHz Xeon (medium confidence): 8 ms to show 50 rows, and 13
    statements on a new connection that take 3 ms in total. The range, a quarter to three times
    that, allows for other CPUs and requests
