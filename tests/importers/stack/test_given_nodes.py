"""Groups of machines, zones and labels from the command line."""

from __future__ import annotations

import pytest

from netsim.analysis.experiment.replay import describe_command
from netsim.analysis.inputs.loading import load
from netsim.importers.stack.importer import import_parsed_stack
from netsim.scenario.cluster_options import ClusterOptionError, ClusterOptions
from netsim.scenario.overrides import Overrides
from tests.cli.helpers import invoke
from tests.importers.stack.helpers import parse_services

GROUPS = "manager=3x2 app=6xaws/c5.xlarge db=3x8@90EUR/month"


def draft(nodes, *constraints, image="a", replicas=1):
    deploy = f"replicas: {replicas}, placement: {{constraints: [{', '.join(constraints)}]}}"
    stack = parse_services(f"s: {{image: {image}, deploy: {{{deploy}}}}}")
    return import_parsed_stack(stack, ClusterOptions.parse(nodes)).draft


@pytest.mark.parametrize("text", ["5x8", "5x8:3", "6x2 zones:3", f"{GROUPS} zones:2 db-1:pg=a"])
def test_options_survive_as_text(text):
    assert ClusterOptions.parse(text).format() == text


@pytest.mark.parametrize(
    "text",
    ["0x8", "5x0", "3x4:5", "a=3xaws/c5.huge", "a=3x4@cheap", "a=1x4 a=2x4", "3x4 a=1x4", "zones:3",
     "2x4 zones:3", "a=2x4 a-3:k=v", "manager=3x4 managers:5"],
)  # fmt: skip
def test_wrong_options_are_refused(text):
    with pytest.raises(ClusterOptionError):
        ClusterOptions.parse(text)


@pytest.mark.parametrize(
    ("constraint", "group", "expected"),
    [
        ("node.labels.tier == app", "app", {"labels": {"tier": "app"}}),
        ("node.labels.tier != db", "db", {"labels": {"tier": "db"}}),
        ("node.labels.db == true", "db", {"labels": {"db": "true"}}),
        ("node.labels.type == worker", "db", {"labels": {"type": "worker"}}),
        ("engine.labels.kind == apps", "app", {"engine_labels": {"kind": "apps"}}),
        ("node.hostname == prod-db02.lan", "db", {"hostnames": ["db-1", "prod-db02.lan"]}),
        ("node.hostname == db-2", "db", {"price": "90EUR/month"}),
    ],
)  # fmt: skip
def test_constraint_that_fits_a_group_gets_it(constraint, group, expected):
    result = draft(GROUPS, constraint)

    assert expected.items() <= result.nodes[group].items()
    assert "labels" not in result.nodes["manager"]
    assert not result.findings


@pytest.mark.parametrize(
    ("constraint", "settings", "option"),
    [
        ("node.labels.pg == primary", {"image": "postgres"}, "db-1:pg=primary"),
        ("node.labels.disk == ssd", {"replicas": 4}, "app:disk=ssd"),
        ("node.hostname == zeus", {}, "app-1:hostname=zeus"),
    ],
)
def test_other_constraint_is_listed_with_the_option_that_settles_it(constraint, settings, option):
    guessed = draft(GROUPS, constraint, **settings)
    settled = draft(f"{GROUPS} {option}", constraint, **settings)

    assert [each.remedy.params["label"] for each in guessed.findings] == [option]
    assert settled.nodes == guessed.nodes
    assert not settled.findings


@pytest.mark.parametrize("nodes", ["60x4", "app=57x4"])
def test_three_managers_are_spread_over_the_zones_that_the_stack_names(nodes):
    result = draft(f"{nodes} zones:3", "node.labels.az != eu-1")

    assert result.nodes["manager"]["count"] == 3
    assert sum(each["count"] for each in result.nodes.values()) == 60
    assert all(each["labels"] == {"az": ["eu-1", "a", "b"]} for each in result.nodes.values())
    assert result.fabric["wan"]["label"] == "az"


@pytest.mark.parametrize(("role", "availability"), [("worker", "drain"), ("manager", None)])
def test_added_managers_run_tasks_only_if_they_must(role, availability):
    nodes = draft("app=3x4", f"node.role == {role}").nodes

    assert nodes["manager"].get("availability") == availability


def test_stack_file_runs_on_the_groups_and_its_command_repeats_them(tmp_path):
    file = tmp_path / "stack.yml"
    file.write_text("services: {web: {image: a, ports: ['80:80']}}")

    scenario = load(file, Overrides(nodes="app=6xc5.xlarge zones:3"))

    assert scenario.nodes["app"].cores == 4
    assert scenario.nodes["app"].price.currency == "USD"
    arguments = describe_command(
        scenario, seed=1, runs=1, engine="auto", effort="quick"
    ).list_input_arguments()
    assert arguments[1:] == ["--nodes", "app=6xaws/c5.xlarge", "--zones", "3"]


@pytest.mark.parametrize(("replicas", "is_assumed"), [(200, False), (300, True)])
def test_external_network_is_assumed_to_hold_its_tasks(replicas, is_assumed):
    service = f"s: {{image: a, networks: [n], deploy: {{replicas: {replicas}}}}}"
    stack = parse_services(service, rest="networks: {n: {external: true}}")

    paths = [each.path for each in import_parsed_stack(stack).assumptions]

    assert (("networks", "n", "subnet") in paths) == is_assumed


def test_large_example_has_zones_and_prices(tmp_path):
    assert invoke(f"init --large {tmp_path / 'shop.yaml'}").exit_code == 0

    scenario = load(tmp_path / "shop.yaml")

    assert scenario.list_label_values("zone") == ["a", "b", "c"]
    assert all(each.price for each in scenario.nodes.values())
