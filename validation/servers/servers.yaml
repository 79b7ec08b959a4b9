# The tests turn each entry into a service of a stack file. Port 8000 stands for a free one.
#
#   command, environment, init, stop_signal   As in a stack file.
#   image              The image that the tests give it. Default: one that shows no program.
#   software, software_options   What only the image or the application's code shows.
#   is_fastcgi         Whether it speaks FastCGI instead of HTTP.
#   files              Further files in its directory.
#   upstream           The command of the server behind a proxy. UPSTREAM stands for its address.
#   mount              The folder in which a proxy's image expects the files.
#   load               Its requests per second, their duration, and the duration of the test.
#   users              Their number, round-trip time, and mean times of a request and of a pause.

# The programs whose help is searched for options. The tests add each of them to `command`.
options:
  gunicorn: {command: gunicorn shop:wsgi, help: gunicorn --help, version: gunicorn --version}
  uvicorn: {command: uvicorn shop:asgi, help: uvicorn --help, version: uvicorn --version}
  granian: {command: granian shop:asgi, help: granian --help, version: granian --version}
  hypercorn: {command: hypercorn shop:asgi, help: hypercorn --help, version: "python -c \"import importlib.metadata as m; print(m.version('hypercorn'))\""}
  daphne: {command: daphne shop:asgi, help: daphne --help, version: "python -c 'import daphne; print(daphne.__version__)'"}
  waitress: {command: waitress-serve, help: waitress-serve --help, version: "python -c \"import importlib.metadata as m; print(m.version('waitress'))\""}
  uwsgi: {command: uwsgi, help: uwsgi --help | tr '|' ' ', version: uwsgi --version}
  flask: {command: flask run, help: flask run --help, version: flask --version | grep Flask}
  puma: {command: puma, help: puma --help, version: puma --version}
  pm2: {command: pm2-runtime server.js, help: pm2-runtime --help, version: pm2-runtime --version}
  deno: {command: deno serve, help: deno serve --help, version: deno --version}
  bun: {command: bun run server.js, help: bun run --help, version: bun --version}
  node: {command: node, help: node --help, version: node --version}

presets:
  gunicorn: {command: "gunicorn -b 127.0.0.1:8000 shop:wsgi"}
  gunicorn-threads: {command: "gunicorn -b 127.0.0.1:8000 -w 2 --threads 2 --keep-alive 7 --backlog 64 shop:wsgi"}
  gunicorn-connections: {command: "gunicorn -b 127.0.0.1:8000 --threads 8 --worker-connections 3 shop:wsgi"}
  gunicorn-timeouts: {command: "gunicorn -b 127.0.0.1:8000 -w 2 --timeout 9 --graceful-timeout 3 shop:wsgi"}
  uvicorn: {command: "uvicorn --port 8000 shop:asgi"}
  uvicorn-limits: {command: "uvicorn --port 8000 --limit-concurrency 6 --timeout-graceful-shutdown 2 --backlog 64 shop:asgi"}
  uvicorn-variables:
    command: uvicorn --port 8000 shop:asgi
    environment: {UVICORN_WORKERS: "2", UVICORN_TIMEOUT_KEEP_ALIVE: "9", UVICORN_TIMEOUT_GRACEFUL_SHUTDOWN: "3"}
  granian: {command: "granian --port 8000 --interface asgi shop:asgi"}
  granian-wsgi: {command: "granian --port 8000 --interface wsgi shop:wsgi"}
  granian-backpressure: {command: "granian --port 8000 --interface wsgi --backpressure 8 shop:wsgi"}
  granian-header-timeout: {command: "granian --port 8000 --interface asgi --http1-header-read-timeout 9000 shop:asgi"}
  granian-variables:
    command: granian --port 8000 shop:wsgi
    environment: {GRANIAN_INTERFACE: wsgi, GRANIAN_BLOCKING_THREADS: "3", GRANIAN_WORKERS_KILL_TIMEOUT: "2", GRANIAN_BACKLOG: "256"}
  hypercorn-3.11: {image: "python:3.11", command: "python3.11 -m hypercorn -b 127.0.0.1:8000 shop:asgi"}
  hypercorn-3.13: {image: "python:3.13", command: "python3.13 -m hypercorn -b 127.0.0.1:8000 --keep-alive 9 --backlog 64 shop:asgi"}
  hypercorn-workers: {image: "python:3.11", command: "python3.11 -m hypercorn -b 127.0.0.1:8000 -w 2 --graceful-timeout 30 shop:asgi"}
  hypercorn-wsgi: {image: "python:3.11", command: "python3.11 -m hypercorn -b 127.0.0.1:8000 wsgi:shop:wsgi"}
  daphne: {command: "daphne -p 8000 shop:asgi"}
  daphne-timeout: {command: "daphne -p 8000 --http-timeout 9 shop:asgi"}
  waitress: {command: "waitress-serve --listen 127.0.0.1:8000 shop:wsgi"}
  waitress-options: {command: "waitress-serve --listen 127.0.0.1:8000 --threads 2 --backlog 64 shop:wsgi"}
  waitress-connections: {command: "waitress-serve --listen 127.0.0.1:8000 --threads 32 --connection-limit 8 shop:wsgi"}
  uwsgi: {command: "uwsgi --http-socket 127.0.0.1:8000 --master --die-on-term --module shop:wsgi"}
  uwsgi-options: {command: "uwsgi --http-socket 127.0.0.1:8000 --master --die-on-term -p 2 --threads 2 --listen 64 --harakiri 9 --module shop:wsgi"}
  flask: {command: "flask --app shop:create_flask run --port 8000"}
  django: {command: "python manage.py runserver --noreload 8000"}
  puma: {command: "puma -b tcp://127.0.0.1:8000"}
  puma-workers: {command: "puma -b tcp://127.0.0.1:8000 -w 2 -t 2:2"}
  node: {command: node server.js}
  node-handler: {command: node server.js, environment: {HANDLER: "1"}, software_options: {sigterm_handler: true}}
  pm2: {command: pm2-runtime server.js}
  pm2-handler: {command: pm2-runtime -i 2 server.js, environment: {HANDLER: "1"}, software_options: {sigterm_handler: true}}
  pm2-kill-timeout:
    command: pm2-runtime server.js
    environment: {HANDLER: "1", PM2_KILL_TIMEOUT: "4000"}
    software_options: {sigterm_handler: true}
  bun: {command: bun fetch.mjs}
  deno-run: {command: deno run -A deno.mjs, init: true}
  deno-serve: {command: deno serve --host 127.0.0.1 --port 8000 fetch.mjs}
  deno-parallel: {command: deno serve --parallel --host 127.0.0.1 --port 8000 fetch.mjs, environment: {DENO_JOBS: "3"}}
  php-fpm: {image: "php:8.2-fpm", command: php-fpm8.2 -F -R -y php-fpm.conf, stop_signal: SIGQUIT, is_fastcgi: true}
  php: {command: "php -S 127.0.0.1:8000 index.php"}
  tomcat:
    image: tomcat:10
    command: sh -c 'CATALINA_BASE=$PWD CATALINA_OPTS=-Dport=8000 exec catalina.sh run'
  mod-php: {command: setsid apache2 -d . -f apache.conf -DFOREGROUND, software: mod-php, stop_signal: SIGWINCH}

  # Each has one option that its preset lists as harmless.
  gunicorn-worker-tmp-dir: {command: "gunicorn -b 127.0.0.1:8000 --worker-tmp-dir /dev/shm shop:wsgi"}
  gunicorn-reuse-port: {command: "gunicorn -b 127.0.0.1:8000 --reuse-port shop:wsgi"}
  gunicorn-no-sendfile: {command: "gunicorn -b 127.0.0.1:8000 --no-sendfile shop:wsgi"}
  gunicorn-reload: {command: "gunicorn -b 127.0.0.1:8000 --reload shop:wsgi"}
  gunicorn-jitter: {command: "gunicorn -b 127.0.0.1:8000 --max-requests-jitter 5 shop:wsgi"}
  uvicorn-lifespan: {command: "uvicorn --port 8000 --lifespan off shop:asgi"}
  uvicorn-http: {command: "uvicorn --port 8000 --http h11 shop:asgi"}
  uvicorn-forwarded: {command: "uvicorn --port 8000 --forwarded-allow-ips * shop:asgi"}
  granian-runtime-threads: {command: "granian --port 8000 --interface asgi --runtime-threads 2 shop:asgi"}
  granian-respawn: {command: "granian --port 8000 --interface asgi --respawn-failed-workers shop:asgi"}
  granian-idle-threads: {command: "granian --port 8000 --interface wsgi --blocking-threads-idle-timeout 5 shop:wsgi"}
  hypercorn-debug: {image: "python:3.11", command: "python3.11 -m hypercorn -b 127.0.0.1:8000 --debug shop:asgi"}
  daphne-close-timeout: {command: "daphne -p 8000 --application-close-timeout 1 shop:asgi"}
  waitress-poll: {command: "waitress-serve --listen 127.0.0.1:8000 --asyncore-use-poll shop:wsgi"}
  uwsgi-lazy-apps: {command: "uwsgi --http-socket 127.0.0.1:8000 --master --die-on-term --lazy-apps --module shop:wsgi"}
  puma-early-hints: {command: "puma -b tcp://127.0.0.1:8000 --early-hints"}
  node-source-maps: {command: node --enable-source-maps server.js}
  pm2-json: {command: pm2-runtime --json server.js}
  bun-smol: {command: bun --smol fetch.mjs}
  deno-no-code-cache: {command: deno serve --no-code-cache --host 127.0.0.1 --port 8000 fetch.mjs}

# Options that no preset was measured with. netsim must not pass a server that fails, without a note.
loads:
  gunicorn-max-requests:
    command: gunicorn -b 127.0.0.1:8000 --threads 8 --max-requests 10 shop:wsgi
    load: &short {rate_per_s: 10, sleep_s: 0.2, duration_s: 15}
  gunicorn-request-line:
    command: gunicorn -b 127.0.0.1:8000 -w 4 --limit-request-line 10 shop:wsgi
    load: *short
  gunicorn-config-file:
    command: gunicorn -c settings.py shop:wsgi
    files: {settings.py: "bind = '127.0.0.1:8000'\nworkers = 4\ntimeout = 1\n"}
    load: {rate_per_s: 0.5, sleep_s: 3, duration_s: 20}
  gunicorn-asgi-timeout:
    command: gunicorn -b 127.0.0.1:8000 -k asgi --timeout 2 shop:asgi
    load: &slow {rate_per_s: 10, sleep_s: 4, duration_s: 15}
  gunicorn-proxy-protocol:
    command: gunicorn -b 127.0.0.1:8000 -w 4 shop:wsgi
    environment: {GUNICORN_CMD_ARGS: --proxy-protocol v1}
    load: *short
  uvicorn-max-requests:
    command: uvicorn --host 127.0.0.1 --port 8000 shop:asgi
    environment: {UVICORN_LIMIT_MAX_REQUESTS: "50"}
    load: *short
  uvicorn-wsgi:
    command: uvicorn --host 127.0.0.1 --port 8000 --interface wsgi shop:wsgi
    load: *slow
  granian-http2:
    command: granian --host 127.0.0.1 --port 8000 --interface asgi shop:asgi
    environment: {GRANIAN_HTTP: "2"}
    load: *short
  granian-max-rss:
    command: granian --host 127.0.0.1 --port 8000 --interface asgi --workers-max-rss 1 --rss-sample-interval 3 shop:asgi
    load: *short
  granian-small-backlog:
    command: granian --host 127.0.0.1 --port 8000 --interface wsgi --workers 2 --backlog 128 --backpressure-response 429 shop:wsgi
    load: {rate_per_s: 15, sleep_s: 4, duration_s: 20}
  hypercorn-read-timeout:
    command: hypercorn -b 127.0.0.1:8000 --read-timeout 1 shop:asgi
    load: *slow
  hypercorn-server-name:
    command: hypercorn -b 127.0.0.1:8000 --server-name shop.example shop:asgi
    load: *short
  waitress-connection-limit:
    command: waitress-serve --listen 127.0.0.1:8000 --threads 64 --connection-limit 8 shop:wsgi
    load: *slow
  uwsgi-http-timeout:
    command: uwsgi --ini shop.ini
    files: {shop.ini: "[uwsgi]\nhttp = 127.0.0.1:8000\nmodule = shop:wsgi\nthreads = 64\nhttp-timeout = 2\n"}
    load: *slow
  puma-config-file:
    command: puma -b tcp://127.0.0.1:8000 -C puma.rb
    files: {puma.rb: "threads 1, 1\n"}
    load: {rate_per_s: 3, sleep_s: 1, duration_s: 25}
  pm2-cron:
    command: pm2-runtime ecosystem.config.js
    files: {ecosystem.config.js: "module.exports = {apps: [{script: 'server.js', cron_restart: '*/5 * * * * *'}]}\n"}
    load: *short
  flask-without-threads:
    command: flask --app shop:create_flask run --host 127.0.0.1 --port 8000 --without-threads
    load: {rate_per_s: 3, sleep_s: 1, duration_s: 25}
  node-header-size:
    command: node server.js
    environment: {NODE_OPTIONS: --max-http-header-size=10}
    load: *short
  bun-hot:
    command: bun --hot --no-install fetch.mjs
    load: *slow
  php-fpm-allowed-clients:
    image: php:8.2-fpm
    command: php-fpm8.2 -F -R -y pool.conf
    files: {pool.conf: "[global]\nerror_log = /dev/null\n[www]\nlisten = 127.0.0.1:8000\nlisten.allowed_clients = 192.0.2.1\npm = ondemand\npm.max_children = 8\n"}
    is_fastcgi: true
    load: *short

  # These were chosen from the programs' help and manuals, without a look at the presets.
  gunicorn-worker-connections:
    command: gunicorn -b 127.0.0.1:8000 -k gthread --threads 32 --worker-connections 2 shop:wsgi
    load: &long {rate_per_s: 3, sleep_s: 4, duration_s: 15}
  gunicorn-script-name:
    command: gunicorn -b 127.0.0.1:8000 -w 4 --env SCRIPT_NAME=/shop shop:wsgi
    load: *short
  gunicorn-default-file:
    command: gunicorn -b 127.0.0.1:8000 -w 4 shop:wsgi
    files: {gunicorn.conf.py: "import os\ntimeout = int(os.environ.get('SHOP_LIMIT', 60))\n"}
    environment: {SHOP_LIMIT: "1"}
    load: &rare {rate_per_s: 0.5, sleep_s: 4, duration_s: 20}
  gunicorn-attached-value:
    command: gunicorn -b 127.0.0.1:8000 -w4 --timeout 60 -t1 shop:wsgi
    load: *rare
  uvicorn-reload-workers:
    command: uvicorn --host 127.0.0.1 --port 8000 --reload --workers 8 --limit-concurrency 8 shop:asgi
    load: *long
  uvicorn-connection-age:
    command: uvicorn --host 127.0.0.1 --port 8000 --limit-connection-max-age 1 --timeout-keep-alive 1 shop:asgi
    load: *long
  granian-backpressure-timeout:
    command: granian --host 127.0.0.1 --port 8000 --interface wsgi --blocking-threads 4 shop:wsgi
    environment: {GRANIAN_BACKPRESSURE: "2", GRANIAN_BACKPRESSURE_TIMEOUT: "200"}
    load: {rate_per_s: 3, sleep_s: 1, duration_s: 25}
  hypercorn-max-requests:
    command: hypercorn -b 127.0.0.1:8000 --max-requests 10 --graceful-timeout 1 shop:asgi
    load: *long
  hypercorn-wsgi:
    command: hypercorn -b 127.0.0.1:8000 wsgi:shop:wsgi
    load: *slow
  daphne-short-flag:
    command: daphne -b 127.0.0.1 -p 8000 -t 2 shop:asgi
    load: *long
  waitress-channel-timeout:
    command: waitress-serve --listen 127.0.0.1:8000 --threads 32 --channel-timeout 1 --cleanup-interval 1 shop:wsgi
    load: *long
  waitress-many-threads:
    command: waitress-serve --listen 127.0.0.1:8000 --threads 400 shop:wsgi
    load: {rate_per_s: 12, sleep_s: 20, duration_s: 25}
  uwsgi-reload-mercy:
    command: uwsgi --http-socket 127.0.0.1:8000 --master --threads 32 --max-worker-lifetime 5 --min-worker-lifetime 1 --worker-reload-mercy 1 --module shop:wsgi
    load: *long
  uwsgi-harakiri-variable:
    command: uwsgi --http-socket 127.0.0.1:8000 --master --processes 4 --module shop:wsgi
    environment: {UWSGI_HARAKIRI: "1"}
    load: *rare
  puma-threads-variable:
    command: puma -b tcp://127.0.0.1:8000
    environment: {MAX_THREADS: "1"}
    load: {rate_per_s: 3, sleep_s: 1, duration_s: 25}
  pm2-memory:
    command: pm2-runtime --max-memory-restart 10M server.js
    load: {rate_per_s: 3, sleep_s: 4, duration_s: 40}
  nginx-max-conns:
    <<: &nginx {image: nginx, command: "nginx -p . -c nginx.conf -g 'daemon off; pid pid;'", mount: /etc/nginx, upstream: node server.js}
    files:
      nginx.conf: |
        events {}
        http {
          upstream shop { server UPSTREAM max_conns=8; }
          server { listen 127.0.0.1:8000; location / { proxy_pass http://shop; } }
        }
    load: *long
  nginx-open-files:
    <<: *nginx
    files:
      nginx.conf: |
        worker_rlimit_nofile 32;
        events { worker_connections 4096; }
        http { server { listen 127.0.0.1:8000; location / { proxy_pass http://UPSTREAM; } } }
    load: *slow
  haproxy-queue-timeout:
    image: haproxy
    command: haproxy -f haproxy.cfg
    mount: /usr/local/etc/haproxy
    upstream: node server.js
    files:
      haproxy.cfg: |
        defaults
          mode http
          timeout connect 5s
          timeout client 60s
          timeout server 60s
          timeout queue 200ms
        listen shop
          bind 127.0.0.1:8000
          server shop UPSTREAM maxconn 4
    load: {rate_per_s: 3, sleep_s: 1, duration_s: 25}
  caddy-write-timeout:
    image: caddy
    command: caddy run
    mount: /etc/caddy
    upstream: node server.js
    files:
      Caddyfile: |
        {
          admin off
          servers {
            timeouts {
              write 2s
            }
          }
        }
        :8000 {
          reverse_proxy UPSTREAM
        }
    load: *long

# Users that keep their connections to nginx, below and above its limit. The times are long, so that
# the delays of the machine do not matter.
users:
  busy-115: &small-nginx
    <<: *nginx
    files:
      nginx.conf: |
        worker_processes 1;
        error_log /dev/null;
        events { worker_connections 256; }
        http {
          access_log off;
          keepalive_timeout 600s;
          proxy_read_timeout 600s;
          proxy_http_version 1.1;  # The response then has a length, and ends with its body.
          server { listen 127.0.0.1:8000; location / { proxy_pass http://UPSTREAM; } }
        }
    users: &busy {count: 115, sleep_s: 15, think_s: 0.25, rtt_s: 0.1, warmup_s: 50, duration_s: 300}
  busy-122: {<<: *small-nginx, users: {<<: *busy, count: 122}}
  busy-126: {<<: *small-nginx, users: {<<: *busy, count: 126}}
  busy-135: {<<: *small-nginx, users: {<<: *busy, count: 135}}
  distant-126: {<<: *small-nginx, users: {<<: *busy, count: 126, rtt_s: 0.5}}
  pausing-160: {<<: *small-nginx, users: {<<: *busy, count: 160, think_s: 5}}
  pausing-200: {<<: *small-nginx, users: {<<: *busy, count: 200, think_s: 5}}
  idle-600: {<<: *small-nginx, users: {<<: *busy, count: 600, sleep_s: 1, think_s: 75}}

# What a program does with requests whose clients leave, and how many it accepts while it is busy.
# Where the release matters, the name has it, and that release must be first on the PATH.
departures:
  gunicorn: {command: "gunicorn -b 127.0.0.1:8000 -w 2 shop:wsgi"}
  gunicorn-threads: {command: "gunicorn -b 127.0.0.1:8000 --threads 2 shop:wsgi"}
  gunicorn-connections: {command: "gunicorn -b 127.0.0.1:8000 --threads 2 --worker-connections 40 shop:wsgi"}
  gunicorn-gevent: {command: "gunicorn -b 127.0.0.1:8000 -k gevent --worker-connections 2 shop:wsgi"}
  gunicorn-asgi: {command: "gunicorn -b 127.0.0.1:8000 -k asgi shop:asgi"}
  uvicorn: {command: "uvicorn --port 8000 shop:asgi"}
  granian: {command: "granian --port 8000 --interface asgi shop:asgi"}
  granian-wsgi: {command: "granian --port 8000 --interface wsgi --blocking-threads 2 shop:wsgi"}
  hypercorn: {command: "hypercorn -b 127.0.0.1:8000 shop:asgi"}
  hypercorn-wsgi: {command: "hypercorn -b 127.0.0.1:8000 wsgi:shop:wsgi"}
  daphne: {command: "daphne -p 8000 shop:asgi"}
  waitress: {command: "waitress-serve --listen 127.0.0.1:8000 --threads 2 shop:wsgi"}
  waitress-lookahead: {command: "waitress-serve --listen 127.0.0.1:8000 --threads 2 --channel-request-lookahead 1 shop:wsgi"}
  uwsgi: {command: "uwsgi --http-socket 127.0.0.1:8000 --master -p 2 --module shop:wsgi"}
  uwsgi-threads: {command: "uwsgi --http-socket 127.0.0.1:8000 --master --threads 2 --module shop:wsgi"}
  flask: {command: "flask --app shop:create_flask run --port 8000"}
  django: {command: "python manage.py runserver --noreload 8000"}
  puma: {command: "puma -b tcp://127.0.0.1:8000 -t 2:2"}
  puma-5: {command: "puma -b tcp://127.0.0.1:8000 -t 2:2"}
  node: {command: node server.js}
  pm2: {command: pm2-runtime server.js}
  bun: {command: bun fetch.mjs}
  deno: {command: deno serve -A --host 127.0.0.1 --port 8000 fetch.mjs}
  php-fpm: {image: "php:8.2-fpm", command: php-fpm8.2 -F -R -y php-fpm.conf, is_fastcgi: true}
  php: {command: "php -S 127.0.0.1:8000 index.php"}
  tomcat:
    image: tomcat:10
    command: sh -c 'sed -i "s/<Connector /&maxThreads=\"2\" /" conf/server.xml; CATALINA_BASE=$PWD CATALINA_OPTS=-Dport=8000 exec catalina.sh run'
    software_options: {max_threads: 2}
  mod-php:
    command: setsid apache2 -d . -f apache.conf -c 'MaxRequestWorkers 2' -DFOREGROUND
    software: mod-php
    software_options: {max_request_workers: 2}
  nginx: &cancelable-nginx
    <<: *nginx
    upstream: &cancelable node server.js cancel
    files:
      nginx.conf: |
        events {}
        http { access_log off; server { listen 127.0.0.1:8000; location / { proxy_pass http://UPSTREAM; } } }
  nginx-ignore:
    <<: *cancelable-nginx
    files:
      nginx.conf: |
        events {}
        http {
          access_log off;
          proxy_ignore_client_abort on;
          server { listen 127.0.0.1:8000; location / { proxy_pass http://UPSTREAM; } }
        }
  haproxy-3.4: &haproxy
    image: haproxy:3.4
    command: haproxy -n 1000 -f haproxy.cfg
    mount: /usr/local/etc/haproxy
    upstream: *cancelable
    files:
      haproxy.cfg: |
        listen shop
          mode http
          bind 127.0.0.1:8000
          server shop UPSTREAM maxconn 2
  haproxy-3.4-off:
    <<: *haproxy
    files:
      haproxy.cfg: |
        listen shop
          mode http
          no option abortonclose
          bind 127.0.0.1:8000
          server shop UPSTREAM maxconn 2
  haproxy-3.2: {<<: *haproxy, image: "haproxy:3.2"}
  haproxy-2.6: {<<: *haproxy, image: "haproxy:2.6"}
  haproxy-2.6-on:
    <<: *haproxy
    image: haproxy:2.6
    files:
      haproxy.cfg: |
        listen shop
          mode http
          option abortonclose
          bind 127.0.0.1:8000
          server shop UPSTREAM maxconn 2
  haproxy-2.6-tcp:
    <<: *haproxy
    image: haproxy:2.6
    files:
      haproxy.cfg: |
        listen shop
          bind 127.0.0.1:8000
          server shop UPSTREAM
  caddy:
    image: caddy
    command: caddy run
    mount: /etc/caddy
    upstream: *cancelable
    files:
      Caddyfile: |
        {
          admin off
        }
        :8000 {
          reverse_proxy UPSTREAM
        }
  traefik:
    image: traefik
    command: traefik --entrypoints.web.address=127.0.0.1:8000 --global.checknewversion=false --providers.file.filename=dynamic.yml
    mount: /etc/traefik
    upstream: *cancelable
    files:
      dynamic.yml: |
        http:
          routers: {shop: {rule: "PathPrefix(`/`)", service: shop}}
          services: {shop: {loadBalancer: {servers: [{url: "http://UPSTREAM"}]}}}
  apache:
    image: httpd
    command: setsid apache2 -d . -f proxy.conf -DFOREGROUND
    upstream: *cancelable
    files:
      proxy.conf: |
        ServerName localhost
        Listen 127.0.0.1:8000
        LoadModule mpm_event_module /usr/lib/apache2/modules/mod_mpm_event.so
        LoadModule authz_core_module /usr/lib/apache2/modules/mod_authz_core.so
        LoadModule proxy_module /usr/lib/apache2/modules/mod_proxy.so
        LoadModule proxy_http_module /usr/lib/apache2/modules/mod_proxy_http.so
        User nobody
        Group nogroup
        PidFile apache.pid
        ErrorLog /dev/null
        ProxyPass / http://UPSTREAM/
  varnish:
    image: varnish
    command: sh -c 'exec varnishd -F -j none -n $PWD/cache -a 127.0.0.1:8000 -f $PWD/pass.vcl'
    upstream: *cancelable
    files:
      pass.vcl: |
        vcl 4.1;
        backend shop { .host = "UPSTREAM"; }
        sub vcl_recv { return (pass); }
  squid:
    image: ubuntu/squid
    command: sh -c 'sed -i "/^cache_peer/s/:/ parent /" squid.conf; exec squid -N -f squid.conf'
    upstream: *cancelable
    files:
      squid.conf: |
        http_port 127.0.0.1:8000 accel
        cache_peer UPSTREAM 0 no-query no-digest no-netdb-exchange originserver
        http_access allow all
        cache deny all
        access_log none
        cache_log /dev/null
        pid_filename none
