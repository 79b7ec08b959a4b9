what: nginx as a reverse proxy
images: [nginx, nginx-unprivileged, openresty]
measured: nginx 1.22.1 on Debian 12
image.startup_time: {value: 50ms, how: measured}
image.shutdown_time: {after: 0s, how: "measured: SIGQUIT, the stop signal of the image, finishes requests"}
work.backlog: {value: 511, how: measured}
calls.connection: {value: new, how: measured}
calls.timeout: {value: 60s, how: "measured: proxy_connect_timeout and proxy_read_timeout, 504"}
calls.discovery: {value: once, how: "measured: takes all addresses of a name at its start, and asks them in turn"}
calls.retries: {value: {try_all_backends: true, retry_on: no-response}, how: "measured: proxy_next_upstream error timeout"}
calls.passive_check: {value: {max_fails: 1, fail_timeout: 10s}, how: "measured: an address is left out for 10 s after one failure"}
