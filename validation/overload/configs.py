"""The commands and configuration files of the lab's programs. netsim imports the same ones."""

from __future__ import annotations

from typing import Any, NamedTuple

import yaml

from validation.overload.cases import Case

SERVER_PORT, PROXY_PORT, POSTGRES_PORT, BOUNCER_PORT = 8000, 8080, 5432, 6432


class Server(NamedTuple):
    """A server with four workers. `keys` tell netsim what its command cannot show."""

    image: str
    command: str
    keys: dict[str, Any] | None = None

    def format_command(self, host: str, flags: str) -> str:
        """Return the command that listens on `host`."""
        return " ".join(self.command.format(host=host, flags=flags).split())


class Proxy(NamedTuple):
    """A proxy. `swarm_image` is the release that `swarm_lab` has, and `path` its configuration."""

    image: str
    swarm_image: str
    path: str
    command: str


_PYTHON = "python:3.11"
SERVERS = {
    "sync": Server(_PYTHON, "gunicorn -w 4 -b {host}:8000 {flags} app:wsgi"),
    "gthread": Server(_PYTHON, "gunicorn --threads 4 -b {host}:8000 {flags} app:wsgi"),
    "sqlalchemy": Server(_PYTHON, "gunicorn --threads 32 -b {host}:8000 {flags} db:wsgi"),
    "waitress": Server(_PYTHON, "waitress-serve --listen {host}:8000 {flags} app:wsgi"),
    "granian": Server(
        _PYTHON, "granian --interface wsgi --blocking-threads 4 --host {host} {flags} app:wsgi"
    ),
    "uwsgi": Server(
        _PYTHON,
        "uwsgi --master --processes 4 --disable-logging --http-socket {host}:8000 {flags} "
        "--module app:wsgi",
    ),
    "uvicorn": Server(
        _PYTHON,
        "uvicorn --no-access-log --lifespan off --host {host} {flags} app:asgi",
        {"work": {"workers": 4}},
    ),
    "puma": Server("ruby:3.3", "puma -t 4:4 -e production -b tcp://{host}:8000 config.ru"),
    "fpm": Server(
        "php:8.4-fpm",
        "php-fpm -F -R -n -y /run/fpm.conf",
        {"software_options": {"max_children": 4}},
    ),
    "tomcat": Server("tomcat:10", "catalina.sh run", {"software_options": {"max_threads": 4}}),
    "go": Server("golang:1.26", "go-app", {"work": {"workers": 4, "on_disconnect": "cancel"}}),
    "pg": Server("node:20", "node pg.js"),
}
MIDDLE = Server("node:20", "node fetch.js")
PROXIES = {
    "nginx": Proxy(
        "nginx:1.31.1",
        "nginx:1.26",
        "/etc/nginx/nginx.conf",
        'nginx -e stderr -g "daemon off; user root; pid /run/pid;" -c /run/nginx.conf',
    ),
    "haproxy": Proxy(
        "haproxy:3.4",
        "haproxy:3.0",
        "/usr/local/etc/haproxy/haproxy.cfg",
        "haproxy -db -n 4000 -f /run/haproxy.cfg",
    ),
    "caddy": Proxy("caddy:2.11", "", "/etc/caddy/Caddyfile", "caddy run --config /run/Caddyfile"),
    "traefik": Proxy(
        "traefik:3.7",
        "traefik:v3.7",
        "/etc/traefik/dynamic.yml",
        "traefik --global.checknewversion=false --entrypoints.web.address=:8080 "
        "--providers.file.filename=/run/dynamic.yml",
    ),
}

_NGINX = """worker_processes 1;
events {{ worker_connections 4096; }}
http {{
  access_log off;
  upstream app {{ {case.upstream} {servers} }}
  server {{ listen 8080; location / {{ {case.config} {target} }} }}
}}
"""
_FASTCGI = (
    "fastcgi_param SCRIPT_FILENAME /run/index.php; fastcgi_param REQUEST_METHOD GET; "
    "fastcgi_param QUERY_STRING $args; fastcgi_pass app;"
)
_HAPROXY = """defaults
  mode http
  timeout connect 5s
  timeout client 50s
  timeout server 50s
frontend web
  bind :8080
  default_backend app
backend app
  {case.config}
{servers}
"""
_CADDY = ":8080 {{\nreverse_proxy {servers} {{\n{case.config}\n}}\n}}\n"
_PGBOUNCER = """[databases]
postgres = host=db port=5432 user=postgres
[pgbouncer]
listen_addr = *
listen_port = 6432
auth_type = any
pool_mode = transaction
default_pool_size = 4
{case.bouncer}
"""


def format_proxy_config(case: Case) -> str:
    """Return the configuration file of a case's proxy."""
    addresses = {host: f"{host}:{SERVER_PORT}" for host in case.upstreams}
    if case.proxy == "nginx":
        servers = " ".join(f"server {each} {case.each};" for each in addresses.values())
        target = _FASTCGI if case.server == "fpm" else "proxy_pass http://app;"
        return _NGINX.format(case=case, servers=servers, target=target)
    if case.proxy == "haproxy":
        lines = [f"  server {host} {each} {case.each}" for host, each in addresses.items()]
        return _HAPROXY.format(case=case, servers="\n".join(lines))
    if case.proxy == "caddy":
        return _CADDY.format(case=case, servers=" ".join(addresses.values()))
    balancer = {"servers": [{"url": f"http://{each}"} for each in addresses.values()]}
    router: dict[str, Any] = {"rule": "PathPrefix(`/`)", "service": "app"}
    http = {
        "routers": {"app": router},
        "services": {"app": {"loadBalancer": balancer | case.balancer}},
    }
    if case.middleware:
        http["middlewares"] = {"limit": case.middleware}
        router["middlewares"] = ["limit"]
    return yaml.safe_dump({"http": http})


def format_bouncer_config(case: Case) -> str:
    """Return the `pgbouncer.ini` of a case."""
    return _PGBOUNCER.format(case=case)
