"""Tests of which services get the users' requests, and of which have data."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.importers.stack.assumed_load import compute_request_rate_by_service
from netsim.importers.stack.call_graph import infer_calls
from netsim.importers.stack.entry_points import describe_request_path
from netsim.importers.stack.programs import infer_service_role
from netsim.importers.stack.request_path import find_auxiliary_services
from netsim.scenario.safety import get_storage
from tests.importers.stack.helpers import parse_services, write_services

ROUTER = "deploy: {labels: ['traefik.http.routers.a.rule=Host(`a`)']}"
SOCKET = "volumes: ['/var/run/docker.sock:/var/run/docker.sock']"
TRAEFIK = f"lb: {{image: 'traefik:v3', ports: ['80:80'], {SOCKET}}}"
SHOP = f"shop: {{image: a, {ROUTER}}}"
WEB = "web: {image: a, ports: ['80:80']}"


def compute_rates(folder: Path, *services: str) -> dict[str, float]:
    imported = netsim.import_stack(write_services(folder, *services), load=50)
    return compute_request_rate_by_service(imported.draft)


@pytest.mark.sample(every=4)
@pytest.mark.parametrize(
    "service",
    [
        f"grafana: {{image: grafana/grafana, {ROUTER}}}",
        f"flows: {{image: temporalio/ui, {ROUTER}}}",
        f"kafka-ui: {{image: a, {ROUTER}}}",
        f"ci: {{image: a, {ROUTER}, {SOCKET}}}",
        f"stats: {{image: a, {ROUTER}, volumes: ['/proc:/host/proc:ro']}}",
        f"blog: {{image: a, {ROUTER}, x-netsim: {{role: tool}}}}",
        f"deploy-webhook: {{image: a, ports: ['8090:8090'], {SOCKET}}}",
        "automation: {image: a, ports: ['5678:5678']}",
    ],
)
def test_auxiliary_service_gets_no_requests(service: str, tmp_path: Path) -> None:
    assert compute_rates(tmp_path, TRAEFIK, SHOP, service) == {"lb": 50, "shop": 50}


@pytest.mark.sample(every=2)
@pytest.mark.parametrize(
    "service",
    [
        f"console: {{image: a, {ROUTER}, x-netsim: {{role: app}}}}",
        f"api: {{image: a, {ROUTER}, {SOCKET}}}",
        "api: {image: a, ports: ['8000:8000']}",
        f"web: {{image: example/console, {ROUTER}}}",
    ],
)
def test_stronger_evidence_keeps_a_service_on_the_path(service: str, tmp_path: Path) -> None:
    assert compute_rates(tmp_path, TRAEFIK, SHOP, service)[service.partition(":")[0]] == 25


@pytest.mark.parametrize(("name", "rate"), [("webhooks", 50), ("telemetry", None)])
def test_address_outweighs_a_name(name: str, rate: int | None, tmp_path: Path) -> None:
    web = WEB.replace("ports", f"environment: {{URL: 'http://{name}'}}, ports")

    assert compute_rates(tmp_path, web, f"{name}: {{image: a}}").get(name) == rate


@pytest.mark.parametrize(
    ("location", "rate"), [("root /www;", None), ("proxy_pass http://$backend;", 50)]
)
def test_dependency_is_no_call_if_the_configuration_has_none(
    location: str, rate: int | None, tmp_path: Path
) -> None:
    (tmp_path / "site.conf").write_text(f"server {{ listen 80; location / {{ {location} }} }}")
    volumes = "volumes: ['./site.conf:/etc/nginx/conf.d/default.conf']"
    web = f"web: {{image: nginx, ports: ['80:80'], depends_on: [api], {volumes}}}"

    assert compute_rates(tmp_path, web, "api: {image: a}").get("api") == rate


@pytest.mark.slow
def test_note_gives_the_path(tmp_path: Path) -> None:
    shop = SHOP.replace("deploy", "environment: {DB_HOST: db}, deploy")
    router = ROUTER.replace("']", "', traefik.http.services.b.loadbalancer.server.port=3000]")
    others = ("db: {image: postgres}", f"grafana: {{image: grafana/grafana, {router}}}")
    traefik = TRAEFIK.replace("ports", "command: [--providers.swarm], ports")

    findings = netsim.check(write_services(tmp_path, traefik, shop, *others)).findings

    (note,) = (each for each in findings if each.code == "request-path")
    assert note.detail.params == {
        "chains": ((("lb",), ("shop",), ("db",)),),
        "splitters": (),
        "unreached": (),
        "auxiliary": ("grafana",),
    }
    assert not [each.code for each in findings if "grafana" in each.subjects]


@pytest.mark.sample(every=3)
@pytest.mark.parametrize(
    "services",
    [
        [TRAEFIK, f"grafana: {{image: grafana/grafana, {ROUTER}}}"],
        ["stats: {image: gcr.io/cadvisor/cadvisor, ports: ['8080:8080']}"],
        [
            "db: {image: postgres, ports: ['5432:5432']}",
            "crawl: {image: a, depends_on: [db]}",
            "parse: {image: a, depends_on: [db]}",
        ],
    ],
)
def test_stack_without_users_gets_no_load(services: list[str], tmp_path: Path) -> None:
    scenario = netsim.load(write_services(tmp_path, *services))

    (note,) = (each for each in scenario.findings if each.code == "request-path")
    assert not scenario.load
    assert not note.detail.params["chains"]


@pytest.mark.sample(every=4)
@pytest.mark.parametrize(
    ("name", "settings", "storage"),
    [
        ("icon-cacher", "image: example/icon-cacher", "none"),
        ("orders", "image: example/kafka-consumer", "none"),
        ("db", "image: example/store, volumes: ['data:/data']", "local"),
        ("tidy", "image: clickhouse, command: sh -c 'exec clickhouse-client -h db'", "none"),
        ("tidy", "image: postgres, command: psql -h postgres -U postgres", "none"),
        ("tidy", "image: redis, command: sh -c 'while redis-cli ping; do sleep 9; done'", "none"),
        ("kv", "image: redis, command: sh -c 'redis-server & redis-cli ping; wait'", "local"),
        ("kv", "image: redis", "local"),
    ],
)
def test_data_needs_a_volume_or_a_server(
    name: str, settings: str, storage: str, tmp_path: Path
) -> None:
    service = f"{name}: {{{settings}, deploy: {{replicas: 2}}}}"

    scenario = netsim.load(write_services(tmp_path, service, rest="volumes: {data: {}}"))

    codes = {each.code for each in scenario.findings}
    assert get_storage(scenario, name) == storage
    assert bool(codes & {"unreplicated-data", "no-data-volume"}) == (storage == "local")


@pytest.mark.sample(every=2)
@pytest.mark.parametrize(
    ("name", "condition", "replicas"),
    [("migrations", "none", 0), ("migrations", "any", 1), ("mailer", "none", 1)],
)
def test_finished_migration_has_no_task_to_lose(
    name: str, condition: str, replicas: int, tmp_path: Path
) -> None:
    service = f"{name}: {{image: a, deploy: {{restart_policy: {{condition: {condition}}}}}}}"

    imported = netsim.import_stack(write_services(tmp_path, WEB, service))
    assert imported.services[name].get("replicas", 1) == replicas


@pytest.mark.parametrize(
    ("blog_settings", "chains"),
    [
        ("", ((("lb",), ("shop", "blog")), (("shop",), ("db",)))),
        ("depends_on: [db], ", ((("lb",), ("shop", "blog"), ("db",)),)),
    ],
)
def test_path_shows_only_calls_that_exist(blog_settings: str, chains: object) -> None:
    shop = SHOP.replace("deploy", "environment: {DB_HOST: db}, deploy")
    blog = f"blog: {{image: b, {blog_settings}{ROUTER}}}"

    stack = parse_services(TRAEFIK, shop, blog, "db: {image: postgres}")

    note = describe_request_path(stack, infer_calls(stack))
    assert note.detail.params["chains"] == chains


@pytest.mark.parametrize(("image", "rate"), [("confluentinc/cp-kafka", None), ("b", 50)])
def test_data_store_does_not_ask_its_coordinator_for_each_request(
    image: str, rate: int | None, tmp_path: Path
) -> None:
    rates = compute_rates(
        tmp_path,
        WEB.replace("ports", "environment: {URL: 'bus:9092'}, ports"),
        f"bus: {{image: {image}, environment: {{CONNECT: 'locks:2181'}}}}",
        "locks: {image: zookeeper}",
    )

    assert (rates["bus"], rates.get("locks")) == (50, rate)


def test_mail_relay_is_no_client_of_the_database(tmp_path: Path) -> None:
    relay = "relay: {image: b, ports: ['25:25']}"

    assert compute_rates(tmp_path, WEB, relay, "db: {image: postgres}") == {"web": 50, "db": 50}


def test_gateway_behind_a_proxy_forwards_to_published_services(tmp_path: Path) -> None:
    gateway = f"gateway: {{image: a, {ROUTER}}}"

    rates = compute_rates(tmp_path, TRAEFIK, gateway, "api: {image: b, ports: ['8081:8081']}")

    assert rates == {"lb": 50, "gateway": 50, "api": 50}


def test_strongest_evidence_takes_a_service_off_the_path() -> None:
    stack = parse_services(
        "web: {image: a, environment: [A_HOST=console]}",
        "console: {image: a}",
        f"api: {{image: a, {SOCKET}}}",
        "blog: {image: a, x-netsim: {role: tool}}",
        "stats: {image: gcr.io/cadvisor/cadvisor}",
        f"ci: {{image: a, environment: [A_HOST=deployer], {SOCKET}}}",
        "kafka-ui: {image: a, environment: [A_HOST=deployer]}",
        "deployer: {image: a}",
    )
    auxiliary = find_auxiliary_services(stack, infer_calls(stack))
    assert auxiliary == ["blog", "stats", "ci", "kafka-ui", "deployer"]


@pytest.mark.parametrize("is_external", [False, True])
def test_proxy_of_tools_serves_users_only_on_a_shared_network(*, is_external: bool) -> None:
    rest = f"networks: {{default: {{external: {is_external}}}}}"
    stack = parse_services(TRAEFIK, f"grafana: {{image: grafana/grafana, {ROUTER}}}", rest=rest)
    assert ("lb" in find_auxiliary_services(stack, infer_calls(stack))) != is_external


def test_name_of_a_store_needs_other_evidence() -> None:
    stack = parse_services(
        "postgres-consumer: {image: x/kafka-consumer, volumes: ['data:/data']}",
        "orders: {image: x/kafka-api}",
        "db: {image: x/store, ports: ['5432:5432']}",
        "database: {image: x/store, volumes: ['data:/data']}",
        "sql: {image: x/store, volumes: ['data:/data:ro']}",
        "tidy: {image: redis, command: redis-cli ping, volumes: ['data:/data:ro']}",
        "kv: {image: redis, command: sh -c 'redis-cli ping; redis-server'}",
    )
    roles = [infer_service_role(each) for each in stack.services.values()]
    assert roles == ["worker", "app", "database", "database", "app", "tool", "cache"]
