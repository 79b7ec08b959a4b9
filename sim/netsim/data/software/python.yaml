what: a Python program that asks others by getaddrinfo
images: [python]
measured: Python 3.11 on Debian 12
calls.dns: {value: {address_selection: nearest}, how: "measured: getaddrinfo of glibc, 300 of 300; images with alpine in their names have musl, which takes addresses as they come"}
