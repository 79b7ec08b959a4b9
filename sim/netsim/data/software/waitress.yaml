what: waitress
images: [waitress]
measured: waitress 3.0.2 on Debian 12
image.startup_time: {value: 600ms, how: measured}
image.shutdown_time: {value: never, how: "measured: it goes on serving until it is killed"}
work.workers: {value: 4, how: measured}
work.backlog: {value: 1024, how: measured}
calls.dns: {value: {address_selection: nearest}, how: "measured: getaddrinfo of glibc, 300 of 300; images with alpine in their names have musl, which takes addresses as they come"}
