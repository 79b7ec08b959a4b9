description: a custom application
role: app
cost:
  cpu: [400us, 10ms, 80ms]
  source: >-
    measured: the range spans Express with sessions (0.4 ms under load) to WordPress (80 ms); the
    assumed value is an estimate
