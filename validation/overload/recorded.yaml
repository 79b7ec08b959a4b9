# The keys are those of `Case` in cases.py. These cases were chosen by hand, to probe overload.
sync-burst: {server: sync, burst_per_s: 40}
gthread-burst: {server: gthread, burst_per_s: 40}
puma-burst: {server: puma, burst_per_s: 40}
waitress-burst: {server: waitress, burst_per_s: 40}
granian-burst: {server: granian, burst_per_s: 40}
uwsgi-burst: {server: uwsgi, burst_per_s: 40}
tomcat-burst: {server: tomcat, burst_per_s: 40}
go-burst: {server: go, burst_per_s: 40}
sync-backlog-16: {server: sync, flags: --backlog 16, burst_per_s: 40}
gthread-backlog-16: {server: gthread, flags: --backlog 16, burst_per_s: 40}
uvicorn-limit: {server: uvicorn, flags: --limit-concurrency 20, burst_per_s: 40}
uvicorn-limit-100: {server: uvicorn, flags: --limit-concurrency 100, burst_per_s: 40}
sync-patient: {server: sync, flags: --timeout 5, proxy: nginx, burst_per_s: 40, timeout_s: 20}
nginx-fpm-burst: {server: fpm, proxy: nginx, burst_per_s: 40}
nginx-go-burst: {server: go, proxy: nginx, burst_per_s: 40}
traefik-go-burst: {server: go, proxy: traefik, burst_per_s: 40}
haproxy-go-burst: {server: go, proxy: haproxy, burst_per_s: 40}
caddy-puma-burst: {server: puma, proxy: caddy, burst_per_s: 40}
haproxy-queue: {server: sync, proxy: haproxy, each: maxconn 4, config: timeout queue 30s, burst_per_s: 40}
haproxy-queue-1s: {server: sync, proxy: haproxy, each: maxconn 4, config: timeout queue 1s, burst_per_s: 40}
caddy-max-conns: {server: gthread, proxy: caddy, config: "transport http {\nmax_conns_per_host 4\n}", burst_per_s: 40}
nginx-max-conns-slow: {server: sync, proxy: nginx, each: max_conns=30, fault: [slow, app1, 15]}
traefik-in-flight-slow: {server: gthread, proxy: traefik, middleware: {inFlightReq: {amount: 20}}, fault: [slow, app1, 15]}
nginx-2-refuse: {server: sync, backends: 2, proxy: nginx, rate_per_s: 28, fault: [refuse, app1, 18]}
nginx-3-refuse-60: {server: gthread, backends: 3, proxy: nginx, rate_per_s: 36, fault: [refuse, app1, 18]}
nginx-2-read-timeout: {server: sync, backends: 2, proxy: nginx, config: proxy_read_timeout 2s;, timeout_s: 10, rate_per_s: 28, fault: [refuse, app1, 18]}
nginx-2-next-storm: {server: sync, backends: 2, proxy: nginx, each: max_fails=0, config: proxy_read_timeout 2s;, timeout_s: 10, rate_per_s: 28, burst_per_s: 60}
nginx-3-silent: {server: gthread, backends: 3, proxy: nginx, config: proxy_connect_timeout 1s;, rate_per_s: 48, fault: [silent, app1, 18]}
nginx-least-silent: {server: sync, backends: 3, proxy: nginx, upstream: least_conn;, rate_per_s: 36, fault: [silent, app1, 30]}
haproxy-2-httpchk: {server: sync, backends: 2, proxy: haproxy, each: check, config: "option httpchk GET /health\n  option redispatch", timeout_s: 10, rate_per_s: 28, fault: [refuse, app1, 25]}
haproxy-2-silent: {server: gthread, backends: 2, proxy: haproxy, each: check, config: "balance roundrobin\n  option redispatch", rate_per_s: 28, fault: [silent, app1, 25]}
traefik-2-check: {server: gthread, backends: 2, proxy: traefik, balancer: {healthCheck: {path: /health, interval: 5s, timeout: 2s}}, timeout_s: 5, rate_per_s: 28, fault: [refuse, app1, 25]}
traefik-2-silent: {server: sync, backends: 2, proxy: traefik, rate_per_s: 28, fault: [silent, app1, 20]}
nginx-2-silent: {server: sync, backends: 2, proxy: nginx, rate_per_s: 28, fault: [silent, app1, 20]}
caddy-2-try: {server: sync, backends: 2, proxy: caddy, config: "lb_policy least_conn\nlb_try_duration 5s\nfail_duration 5s", rate_per_s: 28, fault: [refuse, app1, 18]}
retry-70: {server: gthread, burst_per_s: 30, retries: 2}
retry-20: {server: gthread, rate_per_s: 4, burst_per_s: 30, retries: 2}
retry-puma: {server: puma, rate_per_s: 6, burst_per_s: 40, retries: 2}
retry-fetch: {server: gthread, has_middle: true, rate_per_s: 8, timeout_s: 5, fault: [slow, app1, 5]}
db-sqlalchemy: {server: sqlalchemy, fault: [slow, db, 10]}
db-node-pool: {server: pg, pool: {max: 4}, fault: [slow, db, 10]}
db-node-acquire: {server: pg, pool: {max: 4, connectionTimeoutMillis: 1000}, fault: [slow, db, 20]}
db-node-query-timeout: {server: pg, pool: {max: 4, query_timeout: 1000}, fault: [slow, db, 10]}
db-pgbouncer: {server: pg, pool: {max: 50}, bouncer: "", fault: [slow, db, 10]}
db-pgbouncer-wait: {server: pg, pool: {max: 50}, bouncer: query_wait_timeout = 1, fault: [slow, db, 10]}
db-pgbouncer-query-timeout: {server: pg, pool: {max: 50, query_timeout: 1000}, bouncer: "", fault: [slow, db, 10]}

# Two racks with VXLAN. The default buffer holds 100 ms, like 12 MiB at 1 Gbit/s.
link-110: {link_percent: 110}
link-120: {link_percent: 120}
link-150: {link_percent: 150}
link-120-lognormal: {link_percent: 120, size_cv: 1}
link-120-deep: {link_percent: 120, buffer: 1500kB}
link-120-upload: {link_percent: 120, is_upload: true}
link-120-retry: {link_percent: 120, retries: 2}
link-spine: {link_percent: 120, size_cv: 1, loses_spine: true}
link-burst-upload: {link_percent: 70, link_burst_percent: 200, is_upload: true}
link-burst: {link_percent: 70, link_burst_percent: 200}

# Each control changes one thing in another case, to test the explanation of its result.
control-go: {server: go, proxy: nginx, config: proxy_ignore_client_abort on;, burst_per_s: 40}
control-max-conns: {server: sync, proxy: nginx, each: max_conns=30, config: proxy_ignore_client_abort on;, fault: [slow, app1, 15]}
control-least: {server: sync, backends: 3, proxy: nginx, upstream: least_conn;, config: proxy_ignore_client_abort on;, rate_per_s: 36, duration_s: 45, fault: [silent, app1, 30]}
control-silent: {server: sync, backends: 2, proxy: nginx, config: proxy_ignore_client_abort on;, rate_per_s: 28, fault: [silent, app1, 20]}
control-traefik-silent: {server: granian, backends: 2, proxy: traefik, rate_per_s: 28, fault: [silent, app1, 20]}
control-fetch: {server: granian, has_middle: true, rate_per_s: 8, timeout_s: 5, fault: [slow, app1, 5]}
control-upload: {link_percent: 120, is_upload: true, resets: true}
