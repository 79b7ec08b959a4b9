what: Apache httpd as a reverse proxy
images: [httpd, apache]
measured: apache 2.4.72 on Debian 12
image.startup_time: {value: 100ms, how: measured}
image.shutdown_time: {after: 3s, how: "measured: SIGWINCH, the stop signal of the image, finishes requests and ends 3 s later"}
work.backlog: {value: 511, how: measured}
calls.timeout: {value: 60s, how: measured}
calls.connection: {value: {pool: 200}, how: "measured: kept for more than 150 s; how many depends on the clients"}
calls.discovery: {value: once, how: "measured: a balancer's members are asked in turn"}
calls.retries: {value: {try_all_backends: true, retry_on: no-connection}, how: "measured: the next member is tried where no connection came about"}
calls.passive_check: {value: {max_fails: 1, fail_timeout: 60s}, how: "measured: retry of a balancer's member"}
