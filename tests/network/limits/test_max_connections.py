"""Tests of the connection limits of servers: 100 for PostgreSQL and 151 for MySQL by default."""

from pathlib import Path

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.limits.max_connections import find_connection_cap
from tests.network.limits.helpers import find_limit, find_limits, usage

SCENARIO = """nodes: {{m: {{role: manager, count: 3}}}}
networks: {{net: {{}}}}
services:
  web: {{replicas: {replicas}, networks: [net], ports: ['80:80'], calls: [{{to: db{pool}}}]}}
  jobs: {{replicas: 2, networks: [net], calls: [{{to: tasks.db, count: 2{pool}}}]}}
  db: {{networks: [net], {db}}}
"""


@pytest.mark.parametrize(
    ("replicas", "db", "expected"),
    [
        (3, "image: postgres:16", (75, 100, "ok")),
        (5, "image: postgres:16", (105, 100, "risk")),
        (5, "image: mysql:8", (105, 151, "ok")),
        (5, "work: {connections: 300}, image: postgres:16", (105, 300, "ok")),
    ],
)
def test_pools_of_all_calling_tasks_add_up(replicas: int, db: str, expected: tuple) -> None:
    text = SCENARIO.format(replicas=replicas, pool=", connection: {pool: 15}", db=db)

    limit = find_limit(text, "connections")

    assert usage(limit) == expected
    assert limit.detail.params["assumed_pool"] is None


def test_pool_below_the_idle_size_of_its_library_sets_the_count() -> None:
    pool = ", client: sqlalchemy, connection: {pool: 2}"

    limit = find_limit(SCENARIO.format(replicas=8, pool=pool, db="image: postgres"), "connections")

    assert limit.used == 2 * (8 + 2)


@pytest.mark.parametrize(("image", "cap"), [("postgres:16", 2000), ("myapp", 1020)])
def test_open_files_cap_only_the_connections_of_one_process(image: str, cap: int) -> None:
    db = f"image: '{image}', ulimits: {{nofile: 1024}}, work: {{connections: 2000}}"
    model = build_model(loads("netsim: 1\n" + SCENARIO.format(replicas=1, pool="", db=db)))

    assert find_connection_cap(model, model.tasks_of("db")[0]).connections == cap


def test_call_without_a_pool_size_is_assumed_to_keep_ten_connections() -> None:
    text = SCENARIO.format(replicas=9, pool="", db="image: bitnami/postgresql")

    limit = find_limit(text, "connections")

    assert usage(limit) == (110, 100, "risk")
    assert limit.detail.params["assumed_pool"] == 10
    assert limit.fix.params["max_pool"] == 9


@pytest.mark.parametrize("db", ["image: myapp:1", "image: postgres:16, software: unknown"])
def test_unknown_program_has_no_connection_limit(db: str) -> None:
    assert find_limits(SCENARIO.format(replicas=99, pool="", db=db), "connections") == []


@pytest.mark.slow
def test_summary_names_the_limit_when_connections_are_refused() -> None:
    text = SCENARIO.format(
        replicas=5, pool=", connection: {pool: 30}", db="image: postgres, work: {io_wait: 130ms}"
    )
    text += "duration: 2s\nload: {users: {from: outside, to: 'web:80', rate: {constant: 1000/s}}}\n"
    limit = find_limit(text, "connections")

    summary = netsim.run(loads("netsim: 1\n" + text), runs=1).summary

    assert usage(limit) == (210, 100, "risk")
    assert summary.overload_reason.code == "overload.hard_limit"


ON_DEMAND = """netsim: 1
nodes: {node: {count: 3, role: manager, cores: 4}}
services:
  web: {ports: ["80:80"], replicas: 3, work: {cpu: 2ms}, calls: [{to: db, connection: {pool: 10}}]}
  db: {work: {io_wait: 100ms, connections: 20}}
load:
  users: {from: outside, to: "web:80", rate: 2/s, timeout: 10s}
"""
CALL, RATE = "services.web.calls[0]", "load.users.rate"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("overrides", "held"),
    [
        # Each task makes 2,400 calls per hour, of which 0.067 are in progress. By the Poisson
        # distribution, 5 of them find 2 others, and 0.1 find 3.
        ({}, 3 * 3),
        # Of 48,000 calls with 1.35 in progress, 3 find 8 others, and 0.5 find 9.
        ({RATE: "40/s"}, 3 * 9),
        ({RATE: "40/s", "services.web.work": {"workers": 4, "blocking": True}}, 3 * 4),
        ({f"{CALL}.connection.min_size": 8}, 3 * 8),
        ({f"{CALL}.count": 3, f"{CALL}.parallel": True}, 3 * 3 * 3),
    ],
)
def test_run_fails_only_if_the_held_connections_exceed_the_limit(
    overrides: dict[str, object], held: int
) -> None:
    scenario = loads(ON_DEMAND, overrides={**overrides, "duration": "5s"})

    result = netsim.run(scenario, runs=1, effort="verdict", failure_matrix=False)

    (finding,) = (each for each in result.findings if each.code == "connections")
    failed = [each.metric for each in result.thresholds if each.status == "fail"]
    assert (finding.detail.params["used"], finding.detail.params["held"]) == (30, held)
    assert ("limits.connections" in failed) == (held > 20)


@pytest.mark.full
@pytest.mark.usefixtures("only_max_load")
def test_long_runs_confirm_the_max_load_of_pools_that_open_on_demand() -> None:
    capacity = netsim.run(loads(ON_DEMAND), effort="quick", failure_matrix=False).summary.capacity

    def count_failures(rps: float) -> int:
        scenario = loads(ON_DEMAND, overrides={RATE: f"{rps:.1f}/s", "duration": "1h"})
        result = netsim.run(scenario, runs=1, effort="verdict", failure_matrix=False)
        return result.workload_metrics["users"].failed

    assert capacity.cause.code == "connections"
    assert count_failures(capacity.rps.low) == 0
    assert count_failures(3 * capacity.rps.value) > 0


@pytest.mark.full
def test_fix_addresses_the_limit_of_the_server(tmp_path: Path) -> None:
    (path := tmp_path / "swarm.yaml").write_text(ON_DEMAND.replace("2/s", "40/s"))

    fix = netsim.fix(str(path))

    (step,) = (each for each in (*fix.changes, *fix.manual_steps) if each.goal.kind == "thresholds")
    assert step.title.code in ("change.connections", "change.smaller_pools")
