# How open_files.py starts the server of each preset. A command runs in a directory with these
# `files`, and listens on port 18080 of the loopback interface. PREFIX is the directory below which
# Debian's packages are installed or unpacked.
files:
  app.py: |
    def wsgi(environ, start_response): ...
    async def asgi(scope, receive, send): ...
  config.ru: "run ->(env) { [200, {}, []] }"
  nginx.conf: |
    pid pid; daemon off; events {}
    http {
      access_log off; client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t;
      uwsgi_temp_path t; scgi_temp_path t; server { listen 127.0.0.1:18080; }
    }
  haproxy.cfg: |
    frontend web
      bind 127.0.0.1:18080
  httpd.conf: |
    LoadModule mpm_event_module ${PREFIX}/usr/lib/apache2/modules/mod_mpm_event.so
    Listen 127.0.0.1:18080
    PidFile pid
    ErrorLog log
  fpm.conf: |
    error_log = /dev/null
    [www]
    listen = 127.0.0.1:18080
    pm = static
    pm.max_children = 1
  pgbouncer.ini: |
    [pgbouncer]
    listen_addr = 127.0.0.1
    listen_port = 18080
    unix_socket_dir =
  squid.conf: |
    http_port 127.0.0.1:18080
    pid_filename none
    access_log none
    cache_log /dev/null
    pinger_enable off
    mime_table /dev/null
    dns_nameservers 127.0.0.1
  sentinel.conf: |
    bind 127.0.0.1
    port 18080
  Server.java: |
    class Server { public static void main(String[] a) throws Exception {
      var socket = new java.net.ServerSocket(18080, 9, java.net.InetAddress.getLoopbackAddress());
      while (true) socket.accept();
    } }
servers:
  apache: {version: apache2 -v, start: 'apache2 -d "$PWD" -f httpd.conf -DFOREGROUND'}
  beam:
    version: erl -noshell -eval 'io:put_chars(erlang:system_info(version)), halt().'
    start: erl -noshell -eval 'gen_tcp:listen(18080, [{ip, loopback}]), timer:sleep(infinity).'
  caddy: {version: caddy version, start: "caddy file-server --listen 127.0.0.1:18080"}
  daphne: {version: "python -c 'import daphne; print(daphne.__version__)'", start: "python -m daphne -p 18080 app:asgi"}
  etcd:
    version: etcd --version
    start: etcd --listen-client-urls http://127.0.0.1:18080 --advertise-client-urls http://127.0.0.1:18080
  granian: {version: python -m granian --version, start: "python -m granian --interface wsgi --port 18080 app:wsgi"}
  gunicorn: {version: python -m gunicorn --version, start: "python -m gunicorn -b 127.0.0.1:18080 app:wsgi"}
  haproxy: {version: haproxy -v, start: haproxy -f haproxy.cfg}
  hypercorn:
    version: python -c 'import importlib.metadata as m; print(m.version("hypercorn"))'
    start: python -m hypercorn -b 127.0.0.1:18080 app:asgi
  jvm: {version: java --version, start: java Server.java}
  mariadb:  # With the default table cache, it asks for 32,184 files, which the hard limit may refuse.
    version: mariadbd --version
    start: >-
      mariadbd --no-defaults --basedir "$PREFIX/usr" --datadir "$PWD" --socket "$PWD/socket"
      --bind-address 127.0.0.1 --port 18080 --skip-grant-tables --table-open-cache 500
  memcached: {version: memcached -V, start: memcached -l 127.0.0.1 -p 18080 -c 4096}  # The default is 1,024.
  mongodb: {version: mongod --version, start: mongod --dbpath . --port 18080 --nounixsocket}
  nginx: {version: nginx -v, start: 'nginx -e stderr -p "$PWD" -c nginx.conf'}
  node: {version: node --version, start: "node -e 'net.createServer().listen(18080, \"127.0.0.1\")'"}
  pgbouncer: {version: pgbouncer -V, start: pgbouncer pgbouncer.ini}
  php-fpm: {version: php-fpm8.2 -n -v, start: php-fpm8.2 -n -F -y fpm.conf}
  postgres: {version: postgres -V, start: "initdb -N data && postgres -D data -p 18080 -k ''"}
  puma: {version: ruby -S puma --version, start: "ruby -S puma -b tcp://127.0.0.1:18080"}
  redis: {version: redis-server --version, start: redis-server --bind 127.0.0.1 --port 18080}
  sentinel: {version: redis-sentinel --version, start: redis-sentinel sentinel.conf}
  squid:
    version: squid -v
    start: >-
      printf 'icon_directory %s\nerror_directory %s\nunlinkd_program /bin/cat\n' "$PWD"
      "$PREFIX/usr/share/squid/errors/en" >>squid.conf && squid -N -d 1 -f squid.conf
  traefik:
    version: traefik version
    start: traefik --entrypoints.web.address=127.0.0.1:18080 --global.checknewversion=false
  uvicorn: {version: python -m uvicorn --version, start: "python -m uvicorn --port 18080 app:asgi"}
  uwsgi: {version: uwsgi-core --version, start: "uwsgi-core --socket 127.0.0.1:18080 --master"}
  varnish: {version: varnishd -V, start: 'varnishd -F -j none -n "$PWD/state" -a 127.0.0.1:18080 -b 127.0.0.1:9'}
  waitress:
    version: python -c 'import importlib.metadata as m; print(m.version("waitress"))'
    start: python -m waitress --listen 127.0.0.1:18080 app:wsgi
