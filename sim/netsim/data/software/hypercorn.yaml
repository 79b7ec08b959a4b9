description: hypercorn
images: [hypercorn]
measured_on: hypercorn 0.18.0 on Debian 12
image.startup_time: {value: 2.8s, source: measured}
image.shutdown_time:
  value: 3.3s
  source: >-
    measured: requests that take longer than 3 s get status 500
work.backlog: {value: 100, source: measured}
calls.dns:
  value: {address_selection: nearest}
  source: >-
    measured: glibc's getaddrinfo chose the nearest address in 300 of 300 lookups; not applied to
    Alpine images, whose musl keeps the DNS order
