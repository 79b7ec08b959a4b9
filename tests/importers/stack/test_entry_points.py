"""The services at which the requests of users enter a stack."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.importers.stack.call_graph import infer_calls
from netsim.importers.stack.entry_points import (
    build_call_tree,
    describe_request_path,
    pick_public_port,
)
from netsim.importers.stack.loader import Stack
from tests.importers.stack.helpers import parse_services, read_services_with_files

ROUTER = "deploy: {labels: ['traefik.http.routers.a.rule=Host(`a`)']}"
SHOP = f"shop: {{image: a, {ROUTER}}}"
BILLING = "billing: {image: a, ports: ['81:80']}"
ORDERS = "orders: {image: a}"


def list_entries(stack: Stack) -> str:
    """Return each entry point with its port, or without one if a proxy is assumed in front."""
    entries = build_call_tree(stack, infer_calls(stack), ()).entry_points
    return " ".join(f"{x.service}:{x.port}" if x.port else x.service for x in entries)


@pytest.mark.parametrize(
    ("services", "entries"),
    [
        ([SHOP, BILLING], "shop"),
        ([SHOP, BILLING.replace("image", "x-netsim: {role: app}, image")], "shop billing:81"),
        ([SHOP, BILLING.replace("billing", "frontend")], "shop frontend:81"),
        ([SHOP.replace("image", "environment: [VITE_BILLING_URL=x], image"), BILLING],
         "shop billing:81"),
        ([SHOP.replace("image", "environment: [VITE_BILLING_PLAN=x], image"), BILLING], "shop"),
        ([SHOP.replace("labels", "replicas: 0, labels"), BILLING], "billing:81"),
        ([f"grafana: {{image: grafana/grafana, {ROUTER}}}", BILLING], "billing:81"),
    ],
)  # fmt: skip
def test_port_next_to_a_routed_site_is_for_debugging_unless_users_know_it(
    services: list[str], entries: str
) -> None:
    assert list_entries(parse_services(*services)) == entries


@pytest.mark.parametrize(("port", "entries"), [(443, "lb:443"), (8443, "lb:8443 billing:81")])
def test_only_a_proxy_on_a_standard_port_shows_all_that_users_call(
    port: int, entries: str, tmp_path: Path
) -> None:
    mount = "./a.conf:/etc/nginx/conf.d/a.conf"
    lb = f"lb: {{image: nginx, ports: ['{port}:80', '9113:9113'], volumes: ['{mount}']}}"
    files = {"a.conf": "server { location / { proxy_pass http://orders; } }"}
    assert list_entries(read_services_with_files(tmp_path, files, lb, ORDERS, BILLING)) == entries


@pytest.mark.parametrize(
    ("services", "entries"),
    [
        ([ORDERS], "orders"),
        ([ORDERS, "stock: {image: a}"], ""),
        ([ORDERS, "stock: {image: a, expose: [80]}"], "stock"),
        ([ORDERS, "stock: {image: a, command: gunicorn a}"], "stock"),
        ([ORDERS, "stock: {image: a, environment: [PORT=80]}"], "stock"),
        ([ORDERS, "stock: {image: a, healthcheck: {test: 'curl http://localhost'}}"], "stock"),
        (["web: {image: a}", "stock: {image: a, networks: [public]}"], "stock"),
        (["web: {image: a, environment: [A_HOST=api]}", "api: {image: a}"], "web"),
        (["web: {image: a}", "api: {image: a}", "stock: {image: a, environment: [A_HOST=api]}"],
         "web api"),
        (["web: {image: a, ports: ['53:53/udp']}"], ""),
    ],
)  # fmt: skip
def test_without_a_web_port_a_proxy_is_assumed_before_the_likeliest_service(
    services: list[str], entries: str
) -> None:
    stack = parse_services(*services, rest="networks: {public: {external: true}}")
    assert list_entries(stack) == entries


def test_stated_application_is_an_entry_point_only_if_nothing_calls_it() -> None:
    stack = parse_services(
        "web: {image: a, ports: ['80:80'], depends_on: [orders]}",
        "orders: {image: a, x-netsim: {role: app}}",
        "stock: {image: a, x-netsim: {role: app}}",
    )
    assert list_entries(stack) == "web:80 stock"


def test_worker_with_a_web_name_serves_users_only_if_it_is_exposed() -> None:
    stack = parse_services(SHOP, f"worker-api: {{image: a, {ROUTER}}}", "worker-web: {image: a}")
    assert list_entries(stack) == "shop worker-api"


def test_requests_reach_only_lasting_services_on_a_common_network() -> None:
    stack = parse_services(
        "web: {image: a, ports: ['80:80'], environment: "
        "[A_HOST=orders, B_HOST=stopped, C_HOST=waiting, D_HOST=seed, E_HOST=apart]}",
        "orders: {image: a, environment: [A_HOST=web]}",
        "stopped: {image: a, deploy: {replicas: 0}}",
        "waiting: {image: a}",
        "seed: {image: a, deploy: {restart_policy: {condition: none}}}",
        "apart: {image: a, networks: [back]}",
        "console: {image: a}",
    )
    calls = infer_calls(stack)

    tree = build_call_tree(stack, calls, ["waiting"])

    assert list(tree.calls) == ["web", "orders", "stopped"]
    assert [(each.source, each.to) for each in tree.cyclic_calls] == [("orders", "web")]
    note = describe_request_path(stack, calls).detail.params
    assert (note["unreached"], note["auxiliary"]) == (("apart",), ("console",))


STOPPED = "deploy: {replicas: 0}"
TRAEFIK = "lb: {image: 'traefik:v3.1', ports: ['80:80'], command: [--providers.swarm]}"
STOPPED_SHOP = SHOP.replace("labels", "replicas: 0, labels")


@pytest.mark.parametrize(
    ("services", "reached"),
    [
        (["web: {image: a, ports: ['80:80'], environment: [DB_HOST=db]}",
          f"db: {{image: postgres, {STOPPED}}}"], "web db"),
        (["web: {image: a, ports: ['80:80'], depends_on: [db]}",
          f"db: {{image: postgres, {STOPPED}}}"], "web"),
        ([f"web: {{image: a, ports: ['80:80'], {STOPPED}}}"], "web"),
        ([f"old: {{image: a, ports: ['80:80'], {STOPPED}}}", "web: {image: a}"], "web"),
        ([f"lb: {{image: nginx, ports: ['80:80'], depends_on: [web], {STOPPED}}}",
          "web: {image: a}"], "lb web"),
        ([TRAEFIK, STOPPED_SHOP], "lb shop"),
        ([TRAEFIK, STOPPED_SHOP, SHOP.replace("shop", "blog")], "lb blog"),
    ],
)  # fmt: skip
def test_service_without_replicas_gets_requests_unless_it_is_turned_off(
    services: list[str], reached: str
) -> None:
    stack = parse_services(*services)
    assert " ".join(build_call_tree(stack, infer_calls(stack), ()).calls) == reached


def test_clients_of_a_store_use_its_first_published_tcp_port() -> None:
    stack = parse_services("db: {image: postgres, ports: [5000, '53:53/udp', '6000:5432']}")
    assert pick_public_port(stack.services["db"]).published == 6000
