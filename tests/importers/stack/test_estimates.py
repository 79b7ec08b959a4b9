"""The load, costs and calls that an import assumes for a stack."""

from __future__ import annotations

from typing import Any

import pytest

from netsim.importers.stack.assumed_load import (
    compute_request_rate_by_service,
    find_sustainable_rate,
)
from netsim.importers.stack.call_graph import StackCall
from netsim.importers.stack.draft import ScenarioDraft, ServiceCapacity
from netsim.importers.stack.importer import import_parsed_stack
from netsim.scenario.cluster_options import ClusterOptions
from tests.importers.stack.helpers import constrain, parse_services

WEB = "web: {image: a, ports: ['80:8000']}"
ROUTER = "deploy: {labels: ['traefik.http.routers.a.rule=Host(`a`)']}"


def estimate(*services: str, rest: str = "", **options: Any) -> ScenarioDraft:
    cluster = ClusterOptions(options.pop("size", None), options.pop("managers", None))
    return import_parsed_stack(parse_services(*services, rest=rest), cluster, **options).draft


def get_assumed(draft: ScenarioDraft) -> dict[str, tuple[str, str, str]]:
    """Return the low end, the value and the high end of each assumption."""
    return {".".join(map(str, x.path)): (x.low, x.value, x.high) for x in draft.assumptions}


def call(to: str, count: int = 1, share: float = 1) -> StackCall:
    return StackCall("", to, "", "", 0, "explicit", "request", count=count, share=share)


def test_plain_stack_gets_three_nodes_and_fifty_requests_per_second() -> None:
    draft = estimate(WEB, "report: {image: a, deploy: {mode: replicated-job}}")
    assert draft.load == {
        "users": {
            "from": "outside",
            "to": "web:80",
            "rate": "50/s",
            "connection": {"new_share": "50%", "reuse_interval": "4s", "max_pool": 512},
            "timeout": "10s",
        }
    }
    assert get_assumed(draft) == {
        "nodes.node.count": ("3", "3", "3"),
        "nodes.node.cores": ("2", "4", "16"),
        "services.web.work.cpu.exponential.mean": ("300us", "10ms", "200ms"),
        "services.report.image.job_duration": ("1s", "30s", "1h"),
        "load.users.rate": ("50/s", "50/s", "50/s"),
    }
    assert draft.services["report"] == {"image": {"job_duration": "30s"}}


def test_range_of_the_cpus_starts_where_the_reservations_fit() -> None:
    draft = estimate("web: {image: a, deploy: {resources: {reservations: {cpus: '20'}}}}")
    assert get_assumed(draft)["nodes.node.cores"] == ("20", "20", "20")


@pytest.mark.parametrize(
    ("count", "managers", "assumed"), [(3, None, ["nodes.node.role"]), (3, 1, []), (1, None, [])]
)
def test_only_the_roles_of_several_given_nodes_are_assumed(
    count: int, managers: int | None, assumed: list[str]
) -> None:
    draft = estimate(WEB, size=(count, 8), load=700, managers=managers)
    assert [key for key in get_assumed(draft) if not key.startswith("services")] == assumed
    assert draft.external_rps == 700


def test_entry_points_share_the_load_equally_with_those_behind_an_outer_proxy() -> None:
    draft = estimate(
        WEB,
        f"blog: {{image: a, networks: [default, public], {ROUTER}}}",
        f"shop: {{image: a, networks: [public], {ROUTER}}}",
        rest="networks: {public: {external: true}}",
        load=90,
    )
    assert {x["to"]: x["rate"] for x in draft.load.values()} == {
        "outer-proxy:81": "60/s",
        "web:80": "30/s",
    }
    rates = compute_request_rate_by_service(draft)
    assert rates == {"outer-proxy": 60, "web": 30, "blog": 30, "shop": 30}
    proxy = draft.services["outer-proxy"]
    assert (proxy["mode"], proxy["software"]) == ("global", "traefik")
    assert (proxy["networks"], proxy["ports"]) == (["public"], ["81:80"])


def test_service_whose_port_is_taken_gets_no_load() -> None:
    draft = estimate(WEB, "api: {image: a, ports: ['80:8000']}", load=90)
    assert [(x["to"], x["rate"]) for x in draft.load.values()] == [("web:80", "90/s")]


def test_language_model_gets_few_and_patient_clients() -> None:
    users = estimate("llm: {image: ollama/ollama, ports: ['80:11434']}", size=(3, 16)).load["users"]
    assert (users["rate"], users["timeout"]) == ("1/s", "2m")
    assert users["connection"]["reuse_interval"] == "2m"


@pytest.mark.parametrize(
    ("settings", "max_pool"),
    [
        ("image: a, ulimits: {nofile: 300}", 150),
        ("image: postgres, command: -c max_connections=70", 70),
    ],
)
def test_clients_keep_fewer_connections_than_a_task_can_have(settings: str, max_pool: int) -> None:
    draft = estimate(f"first: {{{settings}, ports: ['80:80'], deploy: {{replicas: 3}}}}")
    assert draft.load["users"]["connection"]["max_pool"] == max_pool


def test_capacity_is_that_of_all_replicas() -> None:
    deploy = "deploy: {replicas: 3, resources: {limits: {cpus: '%s'}}}"
    draft = estimate(
        f"a: {{image: a, command: gunicorn -w 2 --threads 5 a, {deploy % 2.5}}}",
        f"b: {{image: a, command: gunicorn -w 7 a, {deploy % 0.5}}}",
    )
    assert (draft.capacities["a"], draft.capacities["b"]) == ((6, 30), (1.5, 21))


def test_measured_program_brings_its_memory_and_the_cost_of_its_queries() -> None:
    draft = estimate("blog: {image: wordpress, ports: ['80:80']}", "db: {image: mariadb}")
    assumed = get_assumed(draft)
    assert [(each.to, each.count) for each in draft.calls["blog"]] == [("db", 35)]
    assert assumed["services.db.work.cpu.exponential.mean"] == ("120us", "300us", "900us")
    assert draft.services["blog"]["memory"] == assumed["services.blog.memory"][1] == "65MiB"
    # 4 CPUs at 60% serve 31 req/s of 65 ms + 35 * 0.3 ms.
    assert draft.external_rps == 20


@pytest.mark.parametrize(("limit", "memory"), [("64M", None), ("65M", "65MiB")])
def test_assumed_memory_never_exceeds_the_limit(limit: str, memory: str | None) -> None:
    deploy = f"deploy: {{resources: {{limits: {{memory: {limit}}}}}}}"
    draft = estimate(f"blog: {{image: wordpress, ports: ['80:80'], {deploy}}}")
    assert draft.services["blog"].get("memory") == memory


def test_constraints_are_adapted_to_the_assumed_nodes() -> None:
    rules = {
        "arm": constrain("node.platform.arch == aarch64", "node.role == manager"),
        "linux": constrain("node.platform.os == linux", "node.platform.os != windows"),
        "fixed": constrain("node.id == x1"),
        "never": constrain("node.platform.arch == amd64"),
    }
    draft = estimate(*(f"{name}: {{image: a, {rule}}}" for name, rule in rules.items()))
    assert draft.services == {
        "arm": {"placement": {"constraints": ["node.role == manager"]}},
        "linux": {},
        "fixed": {"placement": {"constraints": ["node.hostname == node-with-id-x1"]}},
        "never": {"replicas": 0},
    }


@pytest.mark.parametrize(
    ("variables", "broker"),
    [
        ("A_HOST=kv, B_HOST=mq", "mq"),
        ("BROKER_HOST=kv, B_HOST=mq", "kv"),
        ("A_HOST=kv, BROKER_HOST=apart", "kv"),
    ],
)
def test_worker_consumes_from_its_most_likely_broker(variables: str, broker: str) -> None:
    draft = estimate(
        f"mail: {{image: a, command: celery -A shop worker, environment: [{variables}]}}",
        "kv: {image: redis}",
        "mq: {image: rabbitmq}",
        "apart: {image: rabbitmq, networks: [back]}",
    )
    assert draft.queues == {"mail-jobs": {"at": broker}}
    assert draft.services["mail"]["consume"] == "mail-jobs"


def test_call_that_closes_a_cycle_is_left_out() -> None:
    draft = estimate(
        "web: {image: a, ports: ['80:80'], environment: [A_HOST=api]}",
        "api: {image: a, environment: [A_HOST=web, DB_HOST=db]}",
        "db: {image: postgres}",
    )
    callees = {name: [each.to for each in calls] for name, calls in draft.calls.items()}
    assert callees == {"web": ["api"], "api": ["db"], "db": []}
    assert [each.to for each in draft.guessed_calls] == ["api"]


def test_services_share_an_external_service_only_if_its_host_is_the_same() -> None:
    pay, maps = "PAY_API_URL=https://pay.example.org", "MAPS_API_URL=https://maps.example.org"
    draft = estimate(
        f"web: {{image: a, ports: ['80:80'], environment: [A_HOST=api, '{pay}', '{maps}']}}",
        f"api: {{image: a, environment: ['{pay}', DB_HOST=sql.example.org]}}",
    )
    assert compute_request_rate_by_service(draft) == {
        "web": 50,
        "api": 50,
        "external-api": 5 + 5,
        "external-api-2": 5,
        "external-database": 50,
    }
    assert draft.external["external-api"] == {"rtt": "30ms", "response_time": "100ms"}


def test_rate_of_a_service_follows_the_shares_and_counts_of_its_callers() -> None:
    routes = {
        "/a": {"share": "20%", "calls": [{"to": "cache"}]},
        "/b": {"calls": [{"to": "cache"}]},
        "/c": {},
    }
    draft = ScenarioDraft(
        {},
        services={"web": {"routes": routes}},
        calls={"web": [call("db", count=3)], "db": [call("disk", count=2, share=0.25)]},
        load={
            "users": {"from": "outside", "to": "web:80", "rate": "70/s"},
            "batch": {"from": "cron", "to": "web:80", "rate": "30/s"},
        },
    )
    # /b and /c get 40% each, and only /c makes the service's own calls.
    assert compute_request_rate_by_service(draft) == pytest.approx(
        {"web": 100, "cache": 20 + 40, "db": 120, "disk": 60}
    )
    assert draft.external_rps == 70


@pytest.mark.parametrize(
    ("web", "db", "node_cpus", "rate"),
    [
        ((99, 999), (99, 999), 99, 900),  # Nothing limits the current rate.
        ((99, 999), (99, 999), 7, 100),  # 0.6 * 7 / (10 ms + 4 * 3 ms) = 191
        ((99, 999), (99, 999), 8, 200),  # 218
        ((0.9, 999), (99, 999), 99, 50),  # 0.6 * 0.9 / 10 ms = 54
        ((99, 999), (0.9, 999), 99, 20),  # 0.6 * 0.9 / (4 * 3 ms) = 45
        # A worker is busy for 10 ms + 4 * 3.2 ms + (30.2 + 100) ms / 2 = 87.9 ms.
        ((99, 73), (99, 999), 99, 200),  # 0.6 * 73 / 87.9 ms = 498
        ((99, 74), (99, 999), 99, 500),  # 505
        ((0.01, 999), (99, 999), 99, 0.2),  # A request takes 1 s, so 0.6 * 0.4 s / 1 s / 1 s = 0.24
    ],
)
def test_assumed_rate_is_the_highest_round_one_within_60_percent(
    web: tuple[float, int], db: tuple[float, int], node_cpus: int, rate: float
) -> None:
    cpu_times = {"web": "10ms", "db": "3ms"}
    draft = ScenarioDraft(
        {},
        services={n: {"work": {"cpu": {"exponential": {"mean": t}}}} for n, t in cpu_times.items()},
        calls={"web": [call("db", count=4), call("pay", share=0.5)]},
        external={"pay": {"rtt": "30ms", "response_time": "100ms"}},
        load={"users": {"from": "outside", "to": "web:80", "rate": "900/s"}},
    )
    capacities = {"web": ServiceCapacity(*web), "db": ServiceCapacity(*db)}
    assert find_sustainable_rate(draft, capacities, node_cpus, 900) == pytest.approx(rate)


def test_port_in_host_mode_gets_load_even_if_another_service_has_it() -> None:
    port = "ports: [{target: 80, published: 80, mode: host}]"
    draft = estimate(f"web: {{image: a, {port}}}", f"api: {{image: a, {port}}}", load=90)
    assert {x["to"]: x["rate"] for x in draft.load.values()} == {"web:80": "45/s", "api:80": "45/s"}


def test_header_names_each_service_that_is_not_simulated_as_written() -> None:
    draft = estimate(
        "blog: {image: wordpress, ports: ['80:80'], environment: [A_HOST=loop], "
        "deploy: {resources: {limits: {memory: 16M}}}}",
        "loop: {image: a, environment: [A_HOST=blog]}",
        f"never: {{image: a, {constrain('node.platform.arch == amd64')}}}",
        f"arm: {{image: a, {constrain('node.platform.arch == aarch64')}}}",
        "stopped: {image: a, deploy: {replicas: 0}}",
    )
    named = [
        [name for name in draft.services if name in sentence.replace(",", "").split()]
        for sentence in draft.header_comment_sentences
    ]
    assert named == [["blog"], ["arm"], ["never"], ["blog", "loop"], ["never", "arm"]]
