description: a Python program that resolves names with getaddrinfo
images: [python]
commands: ['(?<! )python[\d.]*']
priority: -1
measured_on: Python 3.11 on Debian 12
calls.dns:
  value: {address_selection: nearest}
  source: >-
    measured: glibc's getaddrinfo chose the nearest address in 300 of 300 lookups; not applied to
    Alpine images, whose musl keeps the DNS order
cost:
  cpu: [700us, 10ms, 100ms]
  source: >-
    estimated (low confidence), because the cost depends on the application's own code. With a
    database, Flask took 2.7 ms, FastAPI 4.3 ms, Wagtail 12 to 24 ms and the Django admin site 31 ms
wakeup_fraction:
  value: 0.1
  log_sd: 1.0
  source: >-
    measured (low confidence): at saturation, FastAPI saved 7% of its CPU time per request and Flask
    14%, and Radicale used 28% more
