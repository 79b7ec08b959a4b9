what: Node with its own HTTP server and no handler of SIGTERM
images: [node]
measured: Node 20.20.2 on Debian 12
image.startup_time: {value: 700ms, how: measured}
image.shutdown_time: {value: never, how: "measured: it goes on serving until it is killed"}
work.backlog: {value: 511, how: measured}
calls.dns: {value: {address_selection: nearest}, how: "measured: getaddrinfo of glibc, 300 of 300; images with alpine in their names have musl, which takes addresses as they come"}
