"""Several stacks on one swarm, and names that several services share."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.importers.stack.call_graph import infer_calls
from netsim.importers.stack.several_stacks import combine_stacks
from netsim.scenario.problems import ScenarioError
from tests.importers.stack.helpers import parse_services

STACK = """services:
  web:
    image: example/web
    ports: ["PORT:80"]
    environment: {DATABASE_URL: "postgres://app@postgres/app"}
    networks: [default, front]
  postgres: {image: "postgres:17", networks: NETWORKS}
networks: {front: {external: true, name: proxy}}
"""
# Two projects call their database postgres on a shared network, as in Dokploy/dokploy#1004.
SAME_NAME = """netsim: 1
duration: 20s
runs: 1
nodes: {vps: {role: manager, cores: 4}}
networks: {shared: {attachable: true}}
services:
  one-app: {networks: [shared]}
  one-postgres: {networks: {shared: {aliases: [postgres]}}, work: {cpu: 1ms}}
  two-postgres: {networks: {shared: {aliases: [postgres]}}, work: {cpu: 1ms}}
load:
  queries: {from: one-app, to: postgres, rate: 20/s, connection: new, timeout: 2s}
"""


def import_stacks(folder: Path, database_networks: str) -> netsim.Scenario:
    for name, port in (("blog", "81"), ("shop", "82")):
        text = STACK.replace("PORT", port).replace("NETWORKS", database_networks)
        (folder / f"{name}.yml").write_text(text)
    imported = netsim.import_stack(*(f"{name}={folder / name}.yml" for name in ("blog", "shop")))
    (folder / "swarm.yaml").write_text(imported.to_yaml(str(folder))[0])
    return netsim.load(folder / "swarm.yaml")


def list_callees(scenario: netsim.Scenario, caller: str) -> list[tuple[str, ...]]:
    return [tuple(map(str, call.to.members)) for call in scenario.services[caller].calls]


def list_shared_name_callers(scenario: netsim.Scenario) -> list[str]:
    return [each.subjects[0] for each in scenario.findings if each.code == "shared-name"]


def measure_share_of_second_database(settings: dict[str, Any]) -> float:
    result = netsim.run(loads(SAME_NAME, overrides=settings), effort="verdict").to_dict()
    one, two = (
        sum(result["services"][name]["requests_by_task"].values())
        for name in ("one-postgres", "two-postgres")
    )
    assert result["workloads"]["queries"]["error_rate"]["value"] == 0
    return two / (one + two)


def test_stacks_share_only_their_external_network(tmp_path: Path) -> None:
    scenario = import_stacks(tmp_path, "[default]")

    assert set(scenario.networks) == {"blog_default", "shop_default", "proxy"}
    assert list_callees(scenario, "shop_web") == [("shop_postgres",)]
    assert list_callees(scenario, "blog_web") == [("blog_postgres",)]
    assert list_shared_name_callers(scenario) == []


@pytest.mark.slow
def test_name_resolves_on_the_first_network_in_alphabetical_order(tmp_path: Path) -> None:
    scenario = import_stacks(tmp_path, "[default, front]")

    assert list_callees(scenario, "blog_web") == [("blog_postgres",)]  # blog_default < proxy
    assert list_callees(scenario, "shop_web") == [("blog_postgres", "shop_postgres")]
    assert list_shared_name_callers(scenario) == ["blog_web", "shop_web"]


def test_findings_of_each_stack_point_at_its_own_file(tmp_path: Path) -> None:
    findings = import_stacks(tmp_path, "[default]").findings

    assert {(Path(f.file).name, f.subjects) for f in findings if f.code == "single-replica"} == {
        ("blog.yml", ("blog_web", "blog_postgres")),
        ("shop.yml", ("shop_web", "shop_postgres")),
    }


def test_proxy_in_one_stack_calls_a_service_in_another(tmp_path: Path) -> None:
    (tmp_path / "edge.yml").write_text(
        'services: {traefik: {image: "traefik:3", ports: ["80:80"], networks: [public]}}\n'
        "networks: {public: {driver_opts: {encrypted: 'true'}}}\n"
    )
    (tmp_path / "shop.yml").write_text(
        "services: {web: {image: example/web, networks: [edge_public], deploy: {labels: "
        "{traefik.http.routers.web.rule: 'Host(`shop`)'}}}}\n"
        "networks: {edge_public: {external: true}}\n"
    )

    imported = netsim.import_stack(*(f"{name}={tmp_path / name}.yml" for name in ("shop", "edge")))

    assert [(c.source, c.to) for c in imported.service_calls] == [("edge_traefik", "shop_web")]
    assert imported.networks == {"edge_public": {"encrypted": True}}


def test_either_all_files_or_none_have_a_stack_name() -> None:
    with pytest.raises(ScenarioError) as error:
        netsim.import_stack("shop=shop.yml", "blog.yml")

    assert [(each.file, each.code) for each in error.value.problems] == [("blog.yml", "MISSING")]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "share"),
    [
        ({}, 1 / 2),
        ({"services.two-postgres.replicas": 3}, 1 / 2),
        (
            {"services.two-postgres.replicas": 3, "services.two-postgres.endpoint_mode": "dnsrr"},
            3 / 4,
        ),
        ({"services.one-postgres.replicas": 0}, 1),
    ],
    ids=["two VIPs", "a VIP is one record", "dnsrr has a record per task", "no task, no record"],
)
def test_new_connections_divide_by_dns_records(settings: dict[str, Any], share: float) -> None:
    # Three standard deviations of 400 connections.
    assert measure_share_of_second_database(settings) == pytest.approx(share, abs=0.075)


@pytest.mark.slow
def test_pooled_connection_stays_with_one_service() -> None:
    assert measure_share_of_second_database({"load.queries.connection": {"pool": 1}}) in (0, 1)


def test_shared_name_is_reported_with_its_owners() -> None:
    (finding,) = (each for each in loads(SAME_NAME).findings if each.code == "shared-name")

    assert (finding.line, finding.detail.params["owners"]) == (11, ("one-postgres", "two-postgres"))


@pytest.mark.slow
def test_each_reconnection_of_a_channel_picks_a_service_again() -> None:
    settings = {"load.queries.connection": {"streams": 10, "requests": 1}}

    assert measure_share_of_second_database(settings) == pytest.approx(1 / 2, abs=0.075)


def test_dependency_names_a_service_of_the_same_stack() -> None:
    stack = parse_services("web: {image: a, depends_on: [api]}", "api: {image: a}")
    calls = infer_calls(combine_stacks({"blog": stack, "shop": stack}))
    assert [(x.source, x.to) for x in calls] == [("blog_web", "blog_api"), ("shop_web", "shop_api")]
