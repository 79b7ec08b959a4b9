what: HAProxy with the time-outs of its usual configuration (5 s to connect, 50 s for an answer)
images: [haproxy]
measured: haproxy 2.6.12 on Debian 12
image.startup_time: {value: 1.3s, how: measured}
image.shutdown_time: {after: 0s, how: "measured: SIGUSR1, the stop signal of the image, finishes requests"}
work.backlog: {value: 4096, how: measured}
calls.connection: {value: {pool: 200}, how: "measured: connections are kept; how many depends on the clients"}
calls.timeout: {value: 50s, how: measured}
calls.connect_timeout: {value: 5s, how: "measured: timeout connect"}
calls.retries: {value: {max: 3, backoff: 1s, exponential: false, retry_on: no-connection, same_backend: true}, how: "measured: four attempts at the same server, without option redispatch"}
calls.dns: {value: {once: true, address_selection: nearest}, how: "measured: the first address, looked up at its start"}
