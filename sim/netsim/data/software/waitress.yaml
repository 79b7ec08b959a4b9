description: waitress
images: [waitress]
measured_on: waitress 3.0.2 on Debian 12
image.startup_time: {value: 600ms, source: measured}
image.shutdown_time: {value: never, source: "measured: it keeps serving until it is killed"}
work.workers: {value: 4, source: measured}
work.backlog: {value: 1024, source: measured}
calls.dns:
  value: {address_selection: nearest}
  source: >-
    measured: glibc's getaddrinfo chose the nearest address in 300 of 300 lookups; not applied to
    Alpine images, whose musl keeps the DNS order
