description: uvicorn with one process
images: [uvicorn]
measured_on: uvicorn 0.58.0 on Debian 12
image.startup_time: {value: 1.2s, source: measured}
image.shutdown_time: {after_last_request: 0s, source: measured}
work.backlog: {value: 2048, source: measured}
calls.dns:
  value: {address_selection: nearest}
  source: >-
    measured: glibc's getaddrinfo chose the nearest address in 300 of 300 lookups; not applied to
    Alpine images, whose musl keeps the DNS order
