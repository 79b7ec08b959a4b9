what: hypercorn
images: [hypercorn]
measured: hypercorn 0.18.0 on Debian 12
image.startup_time: {value: 2.8s, how: measured}
image.shutdown_time: {value: 3.3s, how: "measured: what takes longer than 3 s is answered with 500"}
work.backlog: {value: 100, how: measured}
calls.dns: {value: {address_selection: nearest}, how: "measured: getaddrinfo of glibc, 300 of 300; images with alpine in their names have musl, which takes addresses as they come"}
