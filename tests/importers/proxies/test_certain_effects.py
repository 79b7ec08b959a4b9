"""Tests for backups, affinity and weights, and for the settings that can reject requests.

The real results are those of nginx 1.31.1, HAProxy 3.4.7 and Traefik 3.7.1 with the same settings.
"""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from tests.helpers import load_scenario_text
from tests.importers.proxies.helpers import (
    HAPROXY,
    SITE,
    format_settings,
    list_unmodeled,
    read_proxy,
)

SCENARIO_YAML = """netsim: 1
stack: stack.yml
duration: 20s
nodes: {box: {role: manager, cores: 4}}
services:
  proxy: {calls: [{to: a}]}
  a: {work: {io_wait: 200ms}}
load: {users: {from: outside, to: "proxy:80", rate: 20/s, timeout: 5s}}
thresholds: [users.errors < 1%]
"""
HOST_PORT = [{"target": 80, "published": 80, "mode": "host"}]


def configure_nginx(pool: str) -> dict[str, str]:
    return {SITE: f"upstream up {{ {pool} }} server {{ location / {{ proxy_pass http://up; }} }}"}


def configure_haproxy(*lines: str) -> dict[str, str]:
    head = ("defaults", "mode http", "frontend web", "bind :80", "default_backend up", "backend up")
    return {HAPROXY: "\n".join((*head, *lines, ""))}


def run(folder: Path, **settings: str) -> netsim.Result:
    overrides = {key.replace("__", "."): value for key, value in settings.items()}
    return netsim.run(load_scenario_text(SCENARIO_YAML, folder, overrides), effort="verdict")


@pytest.mark.parametrize(
    ("pool", "ports", "setting", "code"),
    [
        ("ip_hash; server tasks.a;", ["80:80"], "algorithm=first", "affinity-pins-all"),
        ("ip_hash; server tasks.a;", HOST_PORT, "approximates=ip_hash", "proxy-setting"),
        ("ip_hash; server a;", ["80:80"], None, "affinity-ineffective"),
        ("ip_hash; server b;", ["80:80"], None, None),
        ("server a weight=3; server b weight=3;", ["80:80"], None, None),
        ("server a weight=3; server b;", ["80:80"], "approximates=weight", "proxy-setting"),
    ],
)
def test_affinity_and_weights_get_their_certain_effect(
    pool: str, ports: object, setting: str | None, code: str | None, tmp_path: Path
) -> None:
    proxy = read_proxy(tmp_path, "nginx:1.27", configure_nginx(pool), ports=ports)

    policies = {x for x in format_settings(proxy) if x.startswith(("algorithm", "approximates"))}
    assert policies == {setting} - {None}
    assert {each.code for each in proxy.findings} == {code} - {None}


@pytest.mark.parametrize(("check", "has_backup"), [("check", True), ("", False)])
def test_haproxy_uses_a_backup_only_with_checks(
    *, check: str, has_backup: bool, tmp_path: Path
) -> None:
    files = configure_haproxy(f"server a a:80 {check}", f"server b b:80 {check} backup")

    proxy = read_proxy(tmp_path, "haproxy:3.2", files)

    assert ("backups=['b']" in format_settings(proxy)) == has_backup
    assert not list_unmodeled(proxy)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("faults", "is_used"),
    [("[]", False), ("[{at: 2s, degrade_task: a.1, refuse: true, for: 10s}]", True)],
)
def test_backup_serves_only_while_the_other_server_fails(
    *, faults: str, is_used: bool, tmp_path: Path
) -> None:
    files = configure_nginx("server a; server b backup;")
    read_proxy(tmp_path, "nginx:1.27", files, {"replicas": 1}, ports=["80:80"])

    users = run(tmp_path, faults=faults).workload_metrics["users"]

    assert not users.failed
    assert (users.latency_s["mean"].value < 0.2) == is_used  # Only b answers in less time.


@pytest.mark.slow
@pytest.mark.parametrize(
    ("minconn", "settings", "status"),
    [
        (2, {}, "inconclusive"),
        (15, {}, "pass"),
        (2, {"x-netsim": "{ignore: [proxy-setting]}"}, "pass"),
    ],
)
def test_limit_that_is_not_modeled_passes_only_if_idle_or_ignored(
    minconn: int, settings: dict[str, str], status: str, tmp_path: Path
) -> None:
    files = configure_haproxy(f"server a a:80 minconn {minconn} maxconn 20")
    read_proxy(tmp_path, "haproxy:3.2", files, ports=["80:80"])

    result = run(tmp_path, **settings)

    assert result.status == status
    assert (result.thresholds[0].value is None) == (status == "inconclusive")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("expression", "status"),
    [
        ("LatencyAtQuantileMS(99.0) > 150", "inconclusive"),
        ("LatencyAtQuantileMS(99.0) > 1000", "pass"),
        ("NetworkErrorRatio() > 0.5", "pass"),
    ],
)
def test_breaker_passes_only_if_it_stays_closed(
    expression: str, status: str, tmp_path: Path
) -> None:
    labels = {
        "traefik.http.routers.a.rule": "PathPrefix(`/`)",
        "traefik.http.routers.a.middlewares": "m",
        "traefik.http.services.a.loadbalancer.server.port": "80",
        "traefik.http.middlewares.m.circuitbreaker.expression": expression,
    }
    command = ["--providers.swarm", "--entrypoints.web.address=:80"]
    command += ["--providers.swarm.endpoint=tcp://docker.example.com:2375"]
    read_proxy(tmp_path, "traefik:v3.7", {}, {"labels": labels}, ports=["80:80"], command=command)

    assert run(tmp_path).status == status
