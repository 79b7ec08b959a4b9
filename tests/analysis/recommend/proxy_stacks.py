"""Stacks with a proxy in front of `api`, and a way to apply a diff to their files."""

import subprocess
from pathlib import Path
from typing import NamedTuple

SCENARIO = """netsim: 1
stack: stack.yml
runs: 2
nodes: {manager: {role: manager}, worker: {count: 4}}
outside: {load_balancer: {nodes: manager}}
services:
  proxy: {work: {cpu: 500us}, calls: [{to: TARGET}]}
  api: {work: {cpu: 10ms}}
load:
  users: {from: outside, to: "proxy:80", rate: 30/s, timeout: 10s}
"""
STACK = """version: "3.8"
services:
  proxy:
    image: {image}
    ports: [{{target: 80, published: 80, mode: host}}]
    deploy: {{placement: {{constraints: [node.role == manager]}}}}
{proxy}
  api:
    image: example/api:1
    healthcheck: {{test: curl -f http://localhost:8000/healthz, interval: 5s}}
    deploy:
      replicas: 4
      placement: {{constraints: [node.role == worker]}}
{api}
"""
SOCKET = "/var/run/docker.sock:/var/run/docker.sock:ro"
LABELS = (
    "traefik.http.routers.shop.rule=Host(`shop.example.org`)",
    "traefik.http.services.shop.loadbalancer.server.port=8000",
)
HAPROXY = """resolvers docker
    nameserver dns 127.0.0.11:53

defaults
    mode http
    timeout connect 5s
    timeout client 30s
    timeout server 30s

frontend web
    bind :80
    default_backend api

backend api
    balance roundrobin  # Keep this comment.
    server-template api 8 tasks.api:8000 resolvers docker init-addr none{options}
"""


class ProxyStack(NamedTuple):
    """The proxy's image, further lines of both services, and the other files by name."""

    image: str
    proxy: str
    api: str = ""
    files: tuple[tuple[str, str], ...] = ()

    def write(self, folder: Path) -> Path:
        """Write all files, and return the scenario."""
        stack = STACK.format(image=self.image, proxy=self.proxy, api=self.api)
        has_tasks = any("tasks.api" in text for _, text in self.files)
        scenario = SCENARIO.replace("TARGET", "tasks.api" if has_tasks else "api")
        for name, text in (("swarm.yaml", scenario), ("stack.yml", stack), *self.files):
            (folder / name).write_bytes(text.encode())
        return folder / "swarm.yaml"


def traefik(*labels: str, release: str = "v3.3", static_file: str = "") -> ProxyStack:
    provider = "swarm" if release.startswith("v3") else "docker.swarmMode"
    flags = f"""    volumes: ["{SOCKET}"]
    command:
      - --providers.{provider}=true
      - --entrypoints.web.address=:80"""
    mount = f'    volumes: ["{SOCKET}", "./traefik.yml:/etc/traefik/traefik.yml"]'
    api = "\n".join(["      labels:", *(f"        - {each}" for each in (*LABELS, *labels))])
    files = (("traefik.yml", static_file),) if static_file else ()
    return ProxyStack(f"traefik:{release}", mount if static_file else flags, api, files)


def nginx(location: str, http: str = "", release: str = "1.26") -> ProxyStack:
    body = "".join(f"        {line}\n" for line in location.splitlines())
    text = f"{http}server {{\n    listen 80;\n    location / {{\n{body}    }}\n}}\n"
    mount = '    volumes: ["./site.conf:/etc/nginx/conf.d/default.conf"]'
    return ProxyStack(f"nginx:{release}", mount, files=(("site.conf", text),))


def haproxy(options: str = "") -> ProxyStack:
    mount = '    volumes: ["./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg"]'
    text = HAPROXY.format(options=options)
    return ProxyStack("haproxy:2.8", mount, files=(("haproxy.cfg", text),))


def apply_diff(diff: str, folder: Path) -> None:
    """Apply the diff as a report shows it."""
    command = ["git", "apply", "--unidiff-zero", "--ignore-whitespace"]
    subprocess.run(command, input=diff.encode(), cwd=folder, check=True)
