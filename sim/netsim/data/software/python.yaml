description: a Python program that resolves names with getaddrinfo
images: [python]
commands: ['(?<! )python[\d.]*']
priority: -1
measured_on: Python 3.11 on Debian 12
calls.dns:
  formula: dict(getaddrinfo, next_address='timeout')
  source: >-
    measured with urllib and gevent: no cache, and each address gets the whole timeout. Asynchronous
    httpx and aiohttp move on after 0.25 to 0.3 s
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
