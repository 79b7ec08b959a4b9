"""Tests of proxies that cannot start, or whose limits cannot tell their clients apart.

The cases for Traefik 3 were run on 3.7.1.
"""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.importers.stack.proxies import list_proxies
from netsim.scenario.safety import can_add_copies
from tests.importers.proxies.helpers import INI, format_settings, read_proxy
from tests.importers.stack.helpers import parse_services, write_services

SWARM_MODE = "command: [--providers.docker.swarmMode=true]"
ROUTER = "deploy: {labels: ['traefik.http.routers.a.rule=Host(`a`)']}"
CASES = [
    (":v3.3", SWARM_MODE, False),
    ("", SWARM_MODE, False),
    (":v3", "environment: [TRAEFIK_PROVIDERS_DOCKER_SWARMMODE=true]", False),
    (":v3", "command: [--docker, --docker.swarmmode]", False),
    (":v3", "command: [--ping], healthcheck: {test: traefik healthcheck}", False),
    (":v3", "command: [--ping], healthcheck: {test: traefik healthcheck --ping}", True),
    (":v3", "environment: [TRAEFIK_PING=true], healthcheck: {test: traefik healthcheck}", True),
    (":v2.11", SWARM_MODE, True),
    (":1.7", "command: [--docker, --docker.swarmmode]", True),
    (":latest@sha256:00", SWARM_MODE, True),
    (":v2.11", "command: [--providers.swarm]", False),
    (":v3", "command: [--providers.swarm]", True),
    (":v3", "healthcheck: {test: wget localhost:8080/ping}", False),
    (":v3", "command: [--ping], healthcheck: {test: wget localhost:8080/ping}", True),
    (":v3", "healthcheck: {test: nc -z localhost 80}", True),
    (":1.7", "healthcheck: {test: traefik healthcheck}", True),
]


@pytest.mark.parametrize(("tag", "settings", "starts"), CASES)
def test_release_and_options_decide_whether_traefik_starts(
    tag: str, settings: str, *, starts: bool
) -> None:
    proxy = list_proxies(parse_services(f"lb: {{image: 'traefik{tag}', {settings}}}"))["lb"]
    assert proxy.can_serve == starts
    assert ("proxy-cannot-start" in {each.code for each in proxy.findings}) != starts


@pytest.mark.sample(every=len(CASES))
@pytest.mark.parametrize(("tag", "settings", "starts"), CASES)
def test_traefik_that_cannot_start_has_no_tasks(
    tag: str, settings: str, tmp_path: Path, *, starts: bool
) -> None:
    stack = write_services(tmp_path, f"lb: {{image: 'traefik{tag}', ports: ['80:80'], {settings}}}")

    scenario = netsim.load(stack)
    report = netsim.check(scenario)

    assert report.tasks == starts
    assert report.valid == starts
    assert can_add_copies(scenario, "lb") == starts
    assert ("proxy-cannot-start" in {each.code for each in report.findings}) != starts


@pytest.mark.parametrize(
    ("directive", "fronts"), [("", ["lb"]), ("set_real_ip_from 10.0.0.0/8;", [])]
)
def test_limit_behind_a_proxy_sees_its_address(
    directive: str, fronts: list[str], tmp_path: Path
) -> None:
    (tmp_path / "site.conf").write_text(
        f"limit_req_zone $binary_remote_addr zone=each:1m rate=10r/s; {directive}"
        "server { location / { limit_req zone=each; proxy_pass http://app; } }"
    )
    stack = write_services(
        tmp_path,
        "lb: {image: traefik, ports: [{target: 80, published: 80, mode: host}]}",
        f"site: {{image: nginx, volumes: ['./site.conf:/etc/nginx/conf.d/a.conf'], {ROUTER}}}",
        "app: {image: a}",
    )

    findings = [
        each for each in netsim.import_stack(stack).findings if each.code == "shared-client-limit"
    ]

    assert [each.detail.params["front"] for each in findings] == fronts


@pytest.mark.parametrize(
    ("line", "can_serve"),
    [
        ("pool_mode = Transaction", True),
        ('pool_mode = "transaction"', False),
        ("default_pool_size = 5 ; five", False),
        ('server_reset_query = "DISCARD ALL"', True),
        ('[databases]\nb = "host=b port=1"', False),
        ("[databases]\nb = host='b'", True),
    ],
)
def test_pgbouncer_rejects_quotes_and_comments(tmp_path: Path, line: str, can_serve) -> None:
    text = f"[databases]\na = host=a\n[pgbouncer]\n{line}\n"

    proxy = read_proxy(tmp_path, "edoburu/pgbouncer", {INI: text})

    assert proxy.can_serve == can_serve
    assert any(each.code == "proxy-cannot-start" for each in proxy.findings) != can_serve


def test_mode_of_pgbouncer_ignores_case(tmp_path: Path) -> None:
    text = "[databases]\na = host=a\n[pgbouncer]\npool_mode = Transaction\n"

    proxy = read_proxy(tmp_path, "edoburu/pgbouncer", {INI: text})

    assert "limit.hold=request" in format_settings(proxy)
