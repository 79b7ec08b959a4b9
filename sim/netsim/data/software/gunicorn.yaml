description: gunicorn with one synchronous worker
images: [gunicorn]
measured_on: gunicorn 27.0.1 on Debian 12
image.startup_time: {value: 800ms, source: measured}
image.shutdown_time: {after_last_request: 2.6s, source: measured}
work.workers: {value: 1, source: "measured; --workers and --threads raise it"}
work.backlog: {value: 2048, source: measured}
calls.dns:
  value: {address_selection: nearest}
  source: >-
    measured: glibc's getaddrinfo chose the nearest address in 300 of 300 lookups; not applied to
    Alpine images, whose musl keeps the DNS order
