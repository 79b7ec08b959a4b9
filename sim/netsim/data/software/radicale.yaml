description: Radicale
extends: [app]
priority: 120
image_contains: [radicale]
measured_on: Radicale 3.9.3 on Python 3.11
cost:
  cpu: [880us, 3500us, 50ms]
  memory: 30MiB
  source: >-
    measured at saturation on a 2.0 GHz Xeon (medium confidence): 3.5 ms to read a calendar with one
    event. The high end is an estimate for larger calendars and password hashing
