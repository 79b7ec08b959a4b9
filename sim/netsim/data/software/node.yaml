description: Node.js with its built-in HTTP server and no SIGTERM handler
images: [node]
measured_on: Node 20.20.2 on Debian 12
image.startup_time: {value: 700ms, source: measured}
image.shutdown_time: {value: never, source: "measured: it keeps serving until it is killed"}
work.backlog: {value: 511, source: measured}
calls.dns:
  value: {address_selection: nearest}
  source: >-
    measured: glibc's getaddrinfo chose the nearest address in 300 of 300 lookups; not applied to
    Alpine images, whose musl keeps the DNS order
