"""Tests of where the requests of an imported stack enter, where they go, and how large they are."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.analysis.compare.alignment import _align_assumed_clients
from netsim.analysis.inputs.loading import loads
from netsim.importers.stack.call_graph import infer_calls
from netsim.importers.stack.entry_points import build_call_tree
from netsim.scenario.findings import FINDING_REFUSED_BY_DOCKER
from tests.importers.stack.helpers import list_entry_points, parse_services, write_services

WEB = "web: {image: example/web, ports: ['80:8000']}"
ROUTER = "deploy: {labels: ['traefik.http.routers.a.rule=Host(`a`)']}"
API = "api: {image: a, ports: ['81:80']}"
JOBS = "jobs: {image: a, ports: ['81:80']}"
DEBUG = "billing: {image: a, ports: ['82:80']}"
DB = "db: {image: postgres, ports: ['5432:5432']}"


@pytest.mark.parametrize(
    ("services", "expected"),
    [
        ([WEB, "mx: {image: a, ports: ['25:25']}", "flower: {image: a, ports: ['81:80']}"], "web"),
        ([WEB, f"shop: {{image: a, {ROUTER}}}"], "web shop"),
        ([WEB, "bot: {image: a, environment: {URL: 'http://web'}}", API], "web api"),
        (["lb: {image: nginx, ports: ['80:80'], depends_on: [api]}", API], "lb"),
        (["a: {image: a, environment: {VIRTUAL_HOST: a.example}}", "api: {image: a}"], "a"),
        (["shop: {image: a}", "migrate: {image: a}", "discord-bot: {image: a}"], "shop"),
        ([WEB, "rooms: {image: example/hotel-consulting, ports: ['81:80']}"], "web rooms"),
        (["box: {image: a, ports: ['2222:22']}"], ""),
        (
            [WEB, "jobs-api: {image: a, ports: ['81:80']}", "jobs: {ports: ['82:80']}"],
            "web jobs-api",
        ),
        ([WEB.replace("ports", "environment: [VITE_JOBS_URL=/], ports"), JOBS], "web jobs"),
        ([WEB.replace("ports", "environment: [VITE_MAPS_URL=/], ports"), JOBS], "web"),
        ([WEB.replace("ports", "environment: [OUR_JOBS_URL=/], ports"), JOBS], "web"),
        ([WEB.replace("ports", "environment: [A_HOST=api], ports"), API], "web"),
        ([WEB.replace("ports", "depends_on: [api], ports"), API], "web api"),
        ([WEB, "shop: {image: a, x-netsim: {role: app}}"], "web shop"),
        ([WEB, "shop: {ports: ['81:80'], deploy: {mode: replicated-job}}"], "web"),
        ([WEB, f"shop: {{labels: [traefik.enable=false], {ROUTER}}}"], "web"),
        # Next to a proxy with known routes, a port counts only for a site or an API.
        ([f"shop: {{{ROUTER}}}", DEBUG, "docs: {ports: ['83:80']}"], "shop docs"),
        (["lb: {image: traefik, ports: [81, '443:443']}", f"shop: {{{ROUTER}}}", DEBUG], "lb"),
        (["lb: {image: traefik, ports: ['90:80']}", f"shop: {{{ROUTER}}}", DEBUG], "lb billing"),
        (["lb: {image: nginx, ports: ['80:80']}", "shop: {}", DEBUG], "lb billing"),
        ([f"shop: {{{ROUTER}}}", "a: {ports: ['82:80'], x-netsim: {role: app}}"], "shop a"),
        # Without a published port, a platform's proxy is assumed.
        (["a: {}", "b: {networks: [public]}", "c: {networks: [public]}"], "b c"),
        (["a: {image: a}", "b: {image: a, expose: [80]}", "docs: {image: a}"], "b docs"),
        (["a: {}", "b: {environment: [PORT=80]}", "c: {healthcheck: {test: 'http://x'}}"], "b c"),
        (["web: {environment: [A_HOST=api]}", "api: {image: a}"], "web"),
        # A data store is public only if the stack has no client of it.
        ([DB, "stats: {image: x/postgres-exporter, environment: [DB_HOST=db]}"], "db"),
        ([DB, "jobs: {image: a, environment: [DB_HOST=db]}"], ""),
    ],
)
def test_entry_points(services: list[str], expected: str) -> None:
    stack = parse_services(*services, rest="networks: {public: {external: true}}")
    tree = build_call_tree(stack, infer_calls(stack), ())
    assert [each.service for each in tree.entry_points] == expected.split()


def test_env_template_shows_calls_but_no_secrets(tmp_path: Path) -> None:
    (tmp_path / ".env.sample").write_text(
        "PAY=http://u:hunter2@pay/?k=hunter2\nADS_URL=http://ads\n"
    )
    web = WEB.replace("ports", "environment: {A: $PAY, B: 'Server=db;Password=hunter2'}, ports")
    stack = write_services(tmp_path, web, *(f"{n}: {{image: a}}" for n in ("pay", "ads", "db")))

    imported = netsim.import_stack(stack)

    assert {call.to for call in imported.service_calls if call.source == "web"} == {"pay", "db"}
    assert "hunter2" not in f"{imported.to_yaml()} {imported.to_dict()}"


@pytest.mark.parametrize(
    ("image", "call", "size_bytes"),
    [
        ("nginx", "", 2000),
        ("nginx", "response_size: 7B", 7),
        ("varnish", "", 4096),
        ("a", "", 4096),
    ],
)
def test_proxy_fetches_what_it_returns(image: str, call: str, size_bytes: int) -> None:
    scenario = loads(f"""
netsim: 1
nodes: {{node: {{role: manager}}}}
services:
  lb: {{image: haproxy, ports: ['80:80'], calls: [{{to: edge}}]}}
  edge: {{image: {image}, calls: [{{to: store, {call}}}]}}
  store: {{}}
load:
  small: {{from: outside, to: 'lb:80', rate: 30/s, response_size: 1000B}}
  large: {{from: outside, to: 'lb:80', rate: 10/s, response_size: 5000B}}
""")

    assert scenario.services["edge"].calls[0].response_size.mean == size_bytes


def test_compared_stacks_get_the_same_clients(tmp_path: Path) -> None:
    web = WEB.replace("ports", "deploy: {replicas: N, resources: {limits: {cpus: '0.5'}}}, ports")
    three, one = (netsim.load(write_services(tmp_path, web.replace("N", n))) for n in "31")

    assert three.load["users"].connection.max_pool == one.load["users"].connection.max_pool
    assert three.load != one.load
    assert [each.load for each in _align_assumed_clients(three, one)] == [three.load] * 2


@pytest.mark.parametrize(
    ("limits", "rejections"),
    [("cpus: '0.0001', memory: 4095K", 2), ("cpus: '0.001', memory: 4M", 0)],
)
def test_tiny_limits_get_a_load_and_are_rejected_below_the_minimum(
    limits: str, rejections: int, tmp_path: Path
) -> None:
    web = WEB.replace("ports", f"deploy: {{resources: {{limits: {{{limits}}}}}}}, ports")

    scenario = netsim.load(write_services(tmp_path, web))

    assert list_entry_points(scenario) == {"web"}
    assert [x.code for x in scenario.findings].count(FINDING_REFUSED_BY_DOCKER) == rejections
