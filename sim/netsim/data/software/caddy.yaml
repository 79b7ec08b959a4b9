what: Caddy as a reverse proxy
images: [caddy]
measured: caddy 2.6.2 on Debian 12
image.startup_time: {value: 200ms, how: measured}
image.shutdown_time: {after: 0s, how: measured}
work.backlog: {value: 4096, how: measured}
calls.connection: {value: {pool: 200, idle: 120s}, how: "measured: unused ones are closed after 120 s; how many depends on the clients"}
calls.connect_timeout: {value: 3s, how: measured}
