what: Squid as a reverse proxy
images: [squid]
measured: squid 5.7 on Debian 12
image.startup_time: {value: 200ms, how: measured}
calls.connection: {value: {pool: 200, idle: 60s}, how: "measured: unused ones are closed after 60 s; how many depends on the clients"}
calls.timeout: {value: 900s, how: measured}
calls.connect_timeout: {value: 30s, how: measured}
calls.discovery: {value: once, how: "measured: peers are asked in turn"}
calls.retries: {value: {try_all_backends: true, retry_on: no-response}, how: "measured: GET goes on to the next peer, also when a connection breaks before an answer"}
calls.passive_check: {value: {max_fails: 10, fail_timeout: 30s}, how: "measured: a peer is left out after ten connections that failed, until one of squid's own, which it tries every 30 s, succeeds"}
