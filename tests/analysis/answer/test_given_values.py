"""What a stack file's answer may claim once some of its inputs are given."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

import netsim
from netsim.analysis.inputs.loading import find_complete_later_file, load
from netsim.cli.options import parse_overrides
from netsim.results.result import ResultData
from netsim.scenario.cluster_options import ClusterOptionError
from netsim.scenario.goals import Goals
from netsim.scenario.overrides import Overrides
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario
from netsim.scenario.service_loads import compute_service_rps

LADDER = Path(__file__).parents[2] / "data" / "ladder"


def give(nodes: str, *loads: str, cpu: str = "api=50ms", managers: int | None = None) -> Overrides:
    return parse_overrides(None, None, loads, nodes, [cpu], managers)


def read(name: str, overrides: Overrides, goals: Goals | None = None) -> Scenario:
    if goals:
        overrides = overrides.with_values({"thresholds": goals.list_thresholds()})
    return load(LADDER / f"{name}.yml", overrides)


def decide(scenario: Scenario) -> ResultData:
    return netsim.run(scenario, effort="verdict")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "loads", "rates"),
    [
        ("split", ["api=30/s"], {"edge": 60, "api": 30, "site": 30}),
        ("split", ["api=30/s", "100/s"], {"edge": 100, "api": 30, "site": 70}),
        ("split", ["api=30/s", "site=10/s"], {"edge": 40, "api": 30, "site": 10}),
        ("split", ["api=30/s", "site=10/s", "2x"], {"edge": 80, "api": 60, "site": 20}),
        ("side-service", ["40/s", "invoices=1/m"], {"api": 40, "invoices": 1 / 60}),
        ("side-service", ["invoices=100/s", "api=40/s"], {"api": 40, "invoices": 100}),
    ],
)
def test_each_service_gets_its_stated_load(
    name: str, loads: list[str], rates: dict[str, float]
) -> None:
    scenario = read(name, give("1x4", *loads))

    assert compute_service_rps(scenario) == pytest.approx(rates, rel=1e-4)
    assert not any(each.is_share or each.is_load for each in scenario.assumptions)


@pytest.mark.parametrize("loads", [["nobody=1/s"], ["api=30/s", "20/s"]])
def test_load_that_a_service_cannot_get_is_an_error(loads: list[str]) -> None:
    with pytest.raises(ScenarioError):
        read("split", give("1x4", *loads))


def test_roles_are_a_guess_until_the_managers_are_given() -> None:
    guessed = read("one-host", give("3x4", "5/s"))
    given = read("one-host", give("3x4", "5/s", managers=1))

    assert ("nodes", "node", "role") in [each.path for each in guessed.assumptions]
    assert [(x.role, x.count) for x in given.nodes.values()] == [("manager", 1), ("worker", 2)]
    assert not any(each.path[0] == "nodes" for each in given.assumptions)
    with pytest.raises(ClusterOptionError):
        give("3x4", managers=4)


def test_several_stacks_keep_their_own_services() -> None:
    files = [f"a={LADDER / 'one-host.yml'}", f"b={LADDER / 'movable.yml'}"]

    scenario = load(files, Overrides(nodes="3x4"))

    assert set(scenario.services) == {"a_api", "a_db", "b_api", "b_db"}
    assert scenario.input_files == tuple(files)
    assert "stack-rejected" in {each.code for each in scenario.findings}  # Both publish port 80.


def test_only_a_file_with_all_its_images_looks_like_another_stack(tmp_path: Path) -> None:
    override = tmp_path / "staging.yml"
    override.write_text("services: {api: {image: example/orders:3}, db: {environment: {A: b}}}")
    first = LADDER / "one-host.yml"

    assert find_complete_later_file([first, LADDER / "movable.yml"]) == str(LADDER / "movable.yml")
    assert find_complete_later_file([first, override]) is None


def test_gateway_with_a_database_does_not_split_its_requests(tmp_path: Path) -> None:
    file = tmp_path / "stack.yml"
    file.write_text("""services:
  gateway: {image: example/gateway, ports: ["80:80"], environment: {DB_HOST: db, API_HOST: api}}
  api: {image: example/orders}
  db: {image: postgres:17}
""")

    scenario = load(file, give("1x4", "20/s"))

    assert compute_service_rps(scenario) == pytest.approx({"gateway": 20, "api": 20, "db": 20})
    assert [each.subject for each in scenario.assumptions if each.is_share] == ["gateway"]


@pytest.mark.parametrize(("nodes", "applies"), [("1x4", False), ("3x4", True)])
def test_one_node_rules_out_that_a_store_moves(nodes: str, *, applies: bool) -> None:
    report = netsim.check(LADDER / "titles.yml", give(nodes, "5/s"))

    codes = {each.code for each in report.findings}
    assert ("local-data" in codes, "update-overlap" in codes) == (applies, True)


@pytest.mark.slow
def test_pass_names_the_share_that_it_rests_on() -> None:
    summary = decide(read("split", give("1x4", "30/s"))).summary

    (limit,) = summary.service_limits
    (condition,) = summary.conditions
    assert (limit.service, limit.is_rps_guessed) == ("api", True)
    assert limit.max_rps == pytest.approx(1 / 0.05, rel=0.02)
    assert condition.params["limit"] == pytest.approx(1 / 0.05, rel=0.02)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("loads", "cpu_times", "status"),
    [
        (["40/s"], ["api=5ms"], "inconclusive"),
        (["40/s"], ["api=5ms", "invoices=10ms"], "inconclusive"),
        (["40/s", "invoices=40/s"], ["api=5ms", "invoices=10ms"], "fail"),
        (["40/s"], ["api=100ms"], "fail"),
        (["40/s"], [], "inconclusive"),
    ],
)
def test_failure_needs_no_guess(loads: list[str], cpu_times: list[str], status: str) -> None:
    overrides = parse_overrides(None, None, loads, "1x4", cpu_times)

    assert decide(read("side-service", overrides)).status == status


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "nodes", "goals", "status"),
    [
        ("movable", "3x4", Goals(n_plus=1), "fail"),
        ("pinned", "3x4", Goals(n_plus=1), "fail"),
        ("movable", "3x4", Goals(n_plus=1, accept=["db"]), "pass"),
        ("overlap", "1x4", Goals(zero_downtime=True), "fail"),
    ],
)
def test_goals_see_lost_data(name: str, nodes: str, goals: Goals, status: str) -> None:
    assert decide(read(name, give(nodes, "5/s", cpu="api=10ms"), goals)).status == status


@pytest.mark.slow
def test_crash_in_the_scenario_fails_if_a_store_comes_back_empty() -> None:
    tasks = "{node-1: [api.1], node-2: [api.2], node-3: [db.1]}"
    values = {"swarm.tasks": tasks, "faults": "[{at: 1s, crash: node-3}]", "duration": "120s"}

    result = decide(read("movable", give("3x4", "5/s").with_values(values)))

    assert [each.kind for each in result.thresholds if each.status == "fail"] == ["data"]


@pytest.mark.full
def test_no_recommendation_gives_a_store_a_second_node() -> None:
    result = netsim.run(read("one-host", give("1x4", "5/s")), effort="quick")

    keys = [key for each in result.summary.recommendations for key in each.set]
    assert not any(key.startswith("nodes") and key.endswith("count") for key in keys)


@pytest.mark.full
def test_fix_ends_the_overlap_of_a_store_and_names_what_it_leaves(tmp_path: Path) -> None:
    stack = shutil.copy(LADDER / "overlap.yml", tmp_path)

    fix = netsim.fix(stack, zero_downtime=True, overrides=give("1x4", "5/s", cpu="api=10ms"))

    assert {"services.db.update_config.order": "stop-first"} in [x.set for x in fix.changes]
    assert fix.status == "fail"  # A single task cannot be updated without a gap.
    codes = {each.finding.code for each in fix.problems if each.finding}
    assert ("single-replica" in codes, "update-overlap" in codes) == (True, False)


@pytest.mark.full
@pytest.mark.parametrize("networks", ["[front]", "{front: {aliases: [shop]}}", ""])
def test_fix_attaches_a_caller_to_the_networks_of_its_callees(
    tmp_path: Path, networks: str
) -> None:
    stack = tmp_path / "stack.yml"
    stack.write_text(f"""services:
  api:
    image: example/orders
    ports: ["80:80"]
    environment: {{DATABASE_URL: "postgres://db/orders", REDIS_URL: "redis://cache"}}
    {networks and f"networks: {networks}"}
  db: {{image: postgres:17, networks: [data]}}
  cache: {{image: redis:7, networks: [sessions]}}
networks: {{front: {{}}, data: {{}}, sessions: {{}}}}
""")
    given = give("1x4", "5/s")

    fix = netsim.fix(stack, overrides=given, accept=["api", "db", "cache"])
    fix.write()

    api = load(stack, given).services["api"]
    assert set(api.networks) == {"front" if networks else "default", "data", "sessions"}
    assert {call.to.name for call in api.calls} == {"db", "cache"}
    assert fix.status == "pass"


@pytest.mark.slow
def test_guessed_nodes_neither_fail_the_verdict_nor_limit_a_service(tmp_path: Path) -> None:
    """The load needs 15 CPUs, which the replicas can use, but the guessed 3 x 4 do not have."""
    stack = tmp_path / "stack.yml"
    stack.write_text("""services:
  api:
    image: example/orders
    ports: ["80:80"]
    deploy: {replicas: 12, resources: {limits: {cpus: "3"}}}
""")

    result = decide(load(stack, parse_overrides(None, None, ["30/s"], None, ["api=500ms"])))

    assert result.status == "inconclusive"
    assert result.summary.service_limits[0].max_rps == pytest.approx(12 * 3 / 0.5, rel=0.02)


@pytest.mark.full
def test_no_recommendation_adds_a_node_that_would_lack_the_files(tmp_path: Path) -> None:
    stack = tmp_path / "stack.yml"
    stack.write_text(
        "services: {api: {image: a/b, ports: ['80:80'], volumes: ['./c.ini:/c.ini:ro']}}"
    )

    summary = netsim.run(load(stack, give("1x4", "5/s")), effort="quick").summary

    assert not any("nodes.node.count" in each.set for each in summary.recommendations)
    assert summary.open_problems[0].reason.params["risk"]
