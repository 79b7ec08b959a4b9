"""Stacks that Docker deploys, but that answer no request.

The default addresses of the servers were measured with uvicorn 0.58.0, gunicorn 27.0.1,
Granian 3.0.0, Hypercorn 0.18.0, Flask 3.1.3 and waitress 3.0.2.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

import netsim
from netsim.importers.stack.closed_ports import find_closed_ports, find_loopback_upstreams
from netsim.importers.stack.health_cycles import find_health_check_cycles
from netsim.importers.stack.health_probes import find_health_probe
from netsim.importers.stack.listeners import list_listeners
from netsim.importers.stack.loader import Stack, parse_stack
from tests.helpers import REPO_ROOT
from tests.importers.repository.helpers import read_repository
from tests.importers.stack.helpers import parse_services, read_stack, write_services
from tools.stacks.generator import generate_stack

LOOPBACK, WRONG_PORT = "loopback-only", "wrong-port"
SITE = "/etc/nginx/conf.d/default.conf"
PORT_LABEL = "traefik.http.services.web.loadbalancer.server.port=81"
ETCD = "image: quay.io/coreos/etcd:v3.6.5, environment: [ETCD_INITIAL_CLUSTER=a=http://a:2380]"


def read_services(folder: Path, *services: str) -> Stack:
    return read_stack([str(write_services(folder, *services))], {})


def list_codes(stack: Stack) -> list[str]:
    return [each.code for each in find_closed_ports(stack)]


@pytest.mark.parametrize(
    ("checks", "cycles"),
    [
        ({"a": "wget -qO- http://b:80/ready", "b": "curl -f http://a || exit 1"}, [("a", "b")]),
        ({"a": "nc -z b 80", "b": "nc -z c 80", "c": "nc -z tasks.a 80"}, [("a", "b", "c")]),
        ({"a": "nc -z b 80", "b": "nc -z a 80", "c": "nc -z a 80"}, [("a", "b")]),
        ({"a": "curl http://a:80"}, [("a",)]),
        ({"a": "nc -z b 80", "b": "nc -z c 80", "c": "nc -z localhost 80"}, []),
        ({"a": "nc -z b 80", "b": "nc -z a 80 || true"}, []),
        ({"a": "nc -z b 80", "b": "nc -z a 80; test -f /ready"}, []),
        ({"a": "curl -H Host:a:80 http://localhost"}, []),
    ],
)
def test_only_a_cycle_of_health_checks_is_an_error(
    checks: dict[str, str], cycles: list[tuple[str, ...]], tmp_path: Path
) -> None:
    services = [f"{n}: {{image: x, healthcheck: {{test: '{t}'}}}}" for n, t in checks.items()]

    findings = find_health_check_cycles(read_services(tmp_path, *services))

    assert [each.subjects for each in findings] == cycles


@pytest.mark.parametrize(
    ("first", "other", "waits"),
    [
        ("etcdctl endpoint health", "etcdctl endpoint health", True),
        ("etcdctl endpoint status", "etcdctl endpoint status", False),
        ("curl localhost:2379/health?serializable=true", "etcdctl endpoint health", False),
    ],
)
def test_checks_that_need_a_quorum_wait_for_each_other(
    first: str, other: str, tmp_path: Path, *, waits: bool
) -> None:
    checks = {"a": first, "b": other, "c": other}
    services = [f"{n}: {{{ETCD}, healthcheck: {{test: '{t}'}}}}" for n, t in checks.items()]

    findings = find_health_check_cycles(read_services(tmp_path, *services))

    assert [each.subjects for each in findings] == ([("a", "b", "c")] if waits else [])


@pytest.mark.parametrize(
    ("command", "settings", "code"),
    [
        ("uvicorn shop:app", {}, LOOPBACK),
        ("python -m uvicorn shop:app --host=localhost", {}, LOOPBACK),
        ("sh -c 'alembic upgrade head && exec uvicorn shop:app'", {}, LOOPBACK),
        ("granian --interface asgi shop:app", {}, LOOPBACK),
        ("hypercorn shop:app", {}, LOOPBACK),
        ("daphne shop.asgi:app", {}, LOOPBACK),
        ("flask --app shop run -p 8000", {}, LOOPBACK),
        ("python manage.py runserver 8000", {}, LOOPBACK),
        ("gunicorn shop -b 127.0.0.1:8000", {}, LOOPBACK),
        ("gunicorn shop", {"environment": ["GUNICORN_CMD_ARGS=--bind=[::1]:8000"]}, LOOPBACK),
        ("uvicorn shop:app --host 0.0.0.0 --port 80", {}, WRONG_PORT),
        ("gunicorn shop -b :5000", {}, WRONG_PORT),
        ("flask run --host 0.0.0.0", {}, WRONG_PORT),
        ("waitress-serve shop:app", {}, WRONG_PORT),
        ("uvicorn shop:app --host ::", {}, None),
        ("uvicorn shop:app", {"environment": ["UVICORN_HOST=0.0.0.0"]}, None),
        ("fastapi run shop.py", {}, None),
        ("python manage.py runserver --noreload 0:8000", {}, None),
        # Nothing is sent to these, or a port for operators is all that is published.
        ("uvicorn shop:app", {"ports": []}, None),
        ("uvicorn shop:app --host 0.0.0.0", {"ports": ["2222:22"]}, None),
        # The files prove nothing about these.
        ("gunicorn shop", {}, None),
        ("gunicorn shop -b 127.0.0.1:9000 -b :8000", {}, None),
        ("gunicorn shop -b :8000 -b 127.0.0.1:9000", {}, None),
        ("hypercorn shop:app -c absent.toml", {}, None),
        ("uvicorn shop:app --uds /run/shop.sock", {}, None),
        ("uvicorn shop:app ${OPTIONS}", {}, None),
        ("sh -c 'uvicorn shop:app --host 0.0.0.0 --port $$PORT'", {"ports": ["80:81"]}, None),
        ("uvicorn shop:app", {"environment": ["UVICORN_HOST=${HOST}"]}, None),
        ("uvicorn shop:app", {"env_file": "absent.env"}, None),
        ("sh -c 'socat TCP-LISTEN:8000 TCP:localhost:81 & uvicorn shop:app --port 81'", {}, None),
        ("/entrypoint.sh uvicorn shop:app", {}, None),
    ],
)
def test_server_must_listen_where_requests_arrive(
    command: str, settings: dict[str, Any], code: str | None, tmp_path: Path
) -> None:
    stack = read_repository(tmp_path, {}, **{"command": command, "ports": ["80:8000"], **settings})

    assert list_codes(stack) == ([code] if code else [])


@pytest.mark.parametrize(
    ("steps", "files", "codes"),
    [
        ("COPY . .", {}, [LOOPBACK]),
        ("COPY . .", {"gunicorn.conf.py": "bind = '127.0.0.1:8000'"}, [LOOPBACK]),
        ("COPY . .", {"gunicorn.conf.py": "bind = '0.0.0.0:8000'"}, []),
        ("COPY . .", {"gunicorn.conf.py": "from settings import *"}, []),
        ("COPY . .\nENV PORT=8000", {}, []),
        ("RUN git clone https://example.com/shop .", {}, []),
    ],
)
def test_default_of_gunicorn_counts_only_if_its_folder_is_known(
    steps: str, files: dict[str, str], codes: list[str], tmp_path: Path
) -> None:
    dockerfile = f'FROM python:3.13\nWORKDIR /app\n{steps}\nCMD ["gunicorn", "shop"]'

    stack = read_repository(
        tmp_path, files | {"Dockerfile": dockerfile}, build=".", ports=["80:8000"]
    )

    assert list_codes(stack) == codes


@pytest.mark.parametrize(
    ("image", "path", "text", "ports", "code"),
    [
        ("nginx:1.27", SITE, "server { listen 80; }", [8080], WRONG_PORT),
        ("nginx", SITE, "server { root /srv; }", [8080], WRONG_PORT),
        ("nginx", SITE, "server { listen 8080; }", [80], WRONG_PORT),
        ("nginx", SITE, "server { listen 127.0.0.1:80; }", [80], LOOPBACK),
        ("nginx", "/usr/share/nginx/html/index.html", "", [8080], WRONG_PORT),
        ("caddy:2", "/etc/caddy/Caddyfile", ":3000 {\nfile_server\n}", [80], WRONG_PORT),
        ("haproxy", "/usr/local/etc/haproxy/haproxy.cfg", "listen a\nbind *:81", [80], WRONG_PORT),
        ("traefik", "/traefik.yml", "entryPoints: {web: {address: ':81'}}", [80], WRONG_PORT),
        ("nginx", SITE, "server { listen [::]:80; }", [80, 443], None),
        ("nginx", SITE, "server { listen 81; } server { root /srv; }", [80], None),
        ("nginx", SITE, "server { listen ${PORT}; }", [8080], None),
        ("nginx", SITE, "server { listen 80; include absent.conf; }", [8080], None),
        ("nginx", "/etc/nginx/conf.d/shop.conf", "server { listen 8080; }", [80], None),
        ("acme/nginx", SITE, "server { listen 80; }", [8080], None),
        ("caddy:2", "/etc/caddy/Caddyfile", "shop.example {\nfile_server\n}", [443], None),
    ],
)
def test_proxy_must_listen_on_a_published_port(
    image: str, path: str, text: str, ports: list[int], code: str | None, tmp_path: Path
) -> None:
    stack = read_repository(
        tmp_path,
        {"file": text},
        image=image,
        volumes=[f"./file:{path}"],
        ports=[f"{port}:{port}" for port in ports],
    )

    assert list_codes(stack) == ([code] if code else [])


@pytest.mark.parametrize(
    ("routed", "published", "codes"), [(8000, 9000, []), (9000, 8000, [WRONG_PORT])]
)
def test_route_of_a_proxy_outranks_a_published_port(
    routed: int, published: int, codes: list[str], tmp_path: Path
) -> None:
    label = f"traefik.http.services.web.loadbalancer.server.port={routed}"

    stack = read_repository(
        tmp_path,
        {},
        command="gunicorn shop -b :8000",
        ports=[f"81:{published}"],
        deploy={"labels": [label]},
    )

    assert list_codes(stack) == codes


def test_recording_of_a_swarm_proves_no_port() -> None:
    text = "services: {web: {image: nginx, ports: ['80:8080'], volumes: ['logs:/var/log/nginx']}}"

    assert list_codes(parse_stack([("the running swarm", text)], {})) == []


@pytest.mark.parametrize(("port", "codes"), [(8000, []), (8080, [WRONG_PORT])])
def test_url_of_a_caller_names_the_port(port: int, codes: list[str], tmp_path: Path) -> None:
    stack = read_services(
        tmp_path,
        f"web: {{image: x, environment: ['API_URL=http://api:{port}/v1']}}",
        "api: {image: y, command: 'gunicorn shop -b :8000'}",
    )

    assert list_codes(stack) == codes


@pytest.mark.parametrize(
    ("settings", "port"),
    [
        ({"image": "nginx", "ports": ["80:80"]}, 80),
        ({"image": "nginx", "ports": ["80:8080"]}, None),
        ({"image": "nginx", "ports": ["80:8080"], "volumes": [f"./8080.conf:{SITE}"]}, 8080),
        ({"image": "nginx", "ports": ["80:80"], "volumes": [f"./8080.conf:{SITE}"]}, None),
        ({"image": "php:8-apache", "ports": ["80:9000"]}, None),
        ({"command": "uvicorn a:b --host 0.0.0.0", "ports": ["80:80", "81:8000"]}, 8000),
        ({"command": "uvicorn a:b", "ports": ["80:8000"]}, None),
        ({"image": "node", "ports": [], "deploy": {"labels": [PORT_LABEL]}}, 81),
        ({"image": "node", "ports": [], "labels": [PORT_LABEL]}, 81),
        ({"image": "postgres", "ports": ["15432:5432"]}, 5432),
        ({"image": "node", "ports": ["80:3000"], "environment": ["PORT=3000"]}, 3000),
        ({"image": "node", "ports": ["80:3000"], "environment": ["PORT=4000"]}, None),
    ],
)
def test_written_health_check_uses_a_port_that_is_open(
    settings: dict[str, Any], port: int | None, tmp_path: Path
) -> None:
    stack = read_repository(tmp_path, {"8080.conf": "server { listen 8080; }"}, **settings)

    probe = find_health_probe(stack, stack.services["web"])

    assert str(port) in probe[-1] if probe else port is None


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "subjects"),
    [
        ("command: uvicorn shop:app", ["web"]),
        ("command: 'gunicorn shop -b :80'", ["web"]),
        ("healthcheck: {test: 'nc -z api 80'}", ["api", "web"]),
        ("command: uvicorn shop:app, x-netsim: {ignore: [loopback-only]}", []),
    ],
)
def test_check_fails_if_a_service_cannot_serve(
    settings: str, subjects: list[str], tmp_path: Path
) -> None:
    file = write_services(
        tmp_path,
        f"web: {{image: x, ports: ['80:8000'], {settings}}}",
        "api: {image: y, healthcheck: {test: 'nc -z web 8000'}}",
    )

    report = netsim.check(file)

    errors = [each for each in report.findings if each.severity == "error"]
    assert sorted(name for each in errors for name in each.subjects) == subjects
    assert report.valid == (not subjects)


@pytest.mark.slow
def test_working_stacks_have_no_such_error(tmp_path: Path) -> None:
    files = sorted((REPO_ROOT / "tests/data/stack/files").glob("*.yml"))[::3]
    for seed in range(15):
        (tmp_path / str(seed)).mkdir()
        files.append(generate_stack(seed).write(tmp_path / str(seed)))
    stacks = [read_stack([str(file)], {}) for file in files]

    for stack in stacks:
        assert [*find_closed_ports(stack), *find_health_check_cycles(stack)] == []
    assert any(list_listeners(s, each) for s in stacks for each in s.services.values())


@pytest.mark.parametrize(
    ("upstream", "proxy", "app", "is_broken"),
    [
        ("localhost:8000", "network_mode: host", "network_mode: host", True),
        ("127.0.0.1:8000", "network_mode: 'service:app'", "", True),
        ("127.0.0.1:8000", "", "network_mode: 'service:proxy'", True),
        ("app:8000", "network_mode: host", "network_mode: host", False),
        ("unix:/run/app.sock", "network_mode: host", "network_mode: host", False),
        ("127.0.0.1:8000", "network_mode: bridge", "network_mode: bridge", False),
        ("127.0.0.1:8000", "", "", False),
    ],
)
def test_proxy_cannot_reach_a_backend_through_network_mode(
    upstream: str, proxy: str, app: str, tmp_path: Path, *, is_broken: bool
) -> None:
    (tmp_path / "site").write_text(f"server {{ location / {{ proxy_pass http://{upstream}; }} }}")
    stack = read_services(
        tmp_path,
        f"proxy: {{image: nginx, volumes: ['./site:{SITE}'], {proxy}}}",
        f"app: {{image: acme/app, {app}}}",
    )

    stopped = [each.subjects for each in find_loopback_upstreams(stack) if each.stops_service]

    assert stopped == [("proxy",)] * is_broken


@pytest.mark.parametrize("settings", ["hostname: web", "deploy: {replicas: 0}"])
def test_own_name_in_a_health_check_is_harmless_without_dns(settings: str) -> None:
    stack = parse_services(f"web: {{healthcheck: {{test: 'nc -z web 80'}}, {settings}}}")
    assert list(find_health_check_cycles(stack)) == []


@pytest.mark.parametrize(
    ("steps", "settings", "codes"),
    [
        ("", {}, [WRONG_PORT]),
        ("RUN sed -i s/81/80/ /etc/nginx/conf.d/default.conf", {}, []),
        ('CMD ["sh", "-c", "nginx"]', {}, []),
        ("", {"env_file": "absent.env"}, []),
    ],
)
def test_port_of_a_proxy_is_unknown_if_something_may_rewrite_it(
    steps: str, settings: dict[str, Any], codes: list[str], tmp_path: Path
) -> None:
    files = {
        "Dockerfile": f"FROM nginx\nCOPY site {SITE}\n{steps}",
        "site": "server { listen 81; }",
    }
    assert list_codes(read_repository(tmp_path, files, build=".", **settings)) == codes


@pytest.mark.parametrize(
    ("settings", "codes"),
    [
        ({}, [LOOPBACK]),
        ({"deploy": {"replicas": 0}}, []),
        ({"deploy": {"mode": "replicated-job"}}, []),
        ({"user": "$UNSET"}, [LOOPBACK]),
        ({"command": "uvicorn a --host 127.0.0.1 --port 80 $UNSET"}, []),
        ({"command": "gunicorn a --bind :80"}, []),
        ({"command": "gunicorn a -b 127.0.0.1:80 -b 0.0.0.0:80"}, []),
    ],
)
def test_loopback_is_an_error_only_for_a_running_server_whose_command_is_known(
    settings: dict[str, Any], codes: list[str], tmp_path: Path
) -> None:
    settings = {"command": "uvicorn a --host 127.0.0.1 --port 80"} | settings
    assert list_codes(read_repository(tmp_path, {}, **settings)) == codes


def test_probe_uses_the_port_in_the_address_of_a_caller() -> None:
    stack = parse_services("web: {environment: [URL=http://api:8123]}", "api: {image: alpine}")
    assert find_health_probe(stack, stack.services["api"])[-1] == "8123"
