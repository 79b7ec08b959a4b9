what: gunicorn with one synchronous worker
images: [gunicorn]
measured: gunicorn 27.0.1 on Debian 12
image.startup_time: {value: 800ms, how: measured}
image.shutdown_time: {after: 2.6s, how: measured}
work.workers: {value: 1, how: "measured; --workers and --threads say more"}
work.backlog: {value: 2048, how: measured}
calls.dns: {value: {address_selection: nearest}, how: "measured: getaddrinfo of glibc, 300 of 300; images with alpine in their names have musl, which takes addresses as they come"}
