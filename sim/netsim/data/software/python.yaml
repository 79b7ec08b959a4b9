description: a Python program that resolves names with getaddrinfo
images: [python]
measured_on: Python 3.11 on Debian 12
calls.dns:
  value: {address_selection: nearest}
  source: >-
    measured: glibc's getaddrinfo chose the nearest address in 300 of 300 lookups; not applied to
    Alpine images, whose musl keeps the DNS order
