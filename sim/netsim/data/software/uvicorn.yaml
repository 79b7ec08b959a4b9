what: uvicorn with one process
images: [uvicorn]
measured: uvicorn 0.58.0 on Debian 12
image.startup_time: {value: 1.2s, how: measured}
image.shutdown_time: {after: 0s, how: measured}
work.backlog: {value: 2048, how: measured}
calls.dns: {value: {address_selection: nearest}, how: "measured: getaddrinfo of glibc, 300 of 300; images with alpine in their names have musl, which takes addresses as they come"}
