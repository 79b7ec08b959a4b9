"""Harm that arithmetic predicts, and that a short or lucky run would not show."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.analysis.failures.cases import list_zone_failures
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.scenario.goals import Goals

# One worker serves 10 req/s, so the load needs both.
GLOBAL_SERVICE = """netsim: 1
duration: 5s
nodes:
  manager: {role: manager, labels: {zone: a}}
  worker: {count: 2, cores: 1, labels: {zone: [a, b]}}
services:
  web:
    mode: global
    placement: {constraints: [node.role == worker]}
    ports: ["80:80"]
    work: {cpu: 100ms}
load:
  users: {from: outside, to: "web:80", rate: {constant: 14/s}, connection: new, timeout: 2s}
thresholds: [failure_matrix.drain.failed_requests <= 0]
"""
# The proxy keeps its connections to the old tasks, which covers a short start but no long one.
UNCHECKED_STACK = """services:
  proxy:
    image: caddy:2.8
    command: caddy reverse-proxy --from :80 --to app:3000
    ports: ["80:80"]
  app:
    image: example/app
    command: bundle exec puma
    deploy: {replicas: 2, update_config: {order: start-first}}
"""


def test_zone_label_gives_rows_although_no_service_is_spread_over_it() -> None:
    cases = list_zone_failures(build_model(loads(GLOBAL_SERVICE)))

    assert {case.description.target for case in cases} == {"zone=a", "zone=b"}


@pytest.mark.slow
def test_drain_lasts_until_the_global_tasks_have_stopped() -> None:
    result = netsim.run(loads(GLOBAL_SERVICE))

    (drain,) = (row for row in result.summary.failure_matrix if row.kind == "drain")
    # For the 10 s of the grace period, at least 4 req/s cannot be served.
    assert drain.failed.value > 40
    assert result.status == "fail"


@pytest.fixture
def unchecked_stack(tmp_path: Path) -> Path:
    file = tmp_path / "stack.yml"
    file.write_text(UNCHECKED_STACK)
    return file


@pytest.mark.full
def test_gate_names_the_guessed_start_that_decides_it(unchecked_stack: Path) -> None:
    thresholds = Goals(zero_downtime=True, accept=["proxy"]).list_thresholds()
    values = netsim.Overrides({"thresholds": thresholds}, load_rps=10)

    result = netsim.run(netsim.load(unchecked_stack, values))

    defaults = (each.default for each in result.summary.assumptions if each.default)
    (start,) = (each for each in defaults if each.name == "start")
    slower = values.with_values({start.paths[0]: start.alternatives[0]})
    assert result.status == "inconclusive"
    assert netsim.run(netsim.load(unchecked_stack, slower)).status == "fail"


@pytest.mark.full
def test_fix_names_the_manual_step_that_another_guess_needs(unchecked_stack: Path) -> None:
    values = netsim.Overrides(load_rps=10)

    found = netsim.fix(unchecked_stack, zero_downtime=True, accept=["proxy"], overrides=values)

    assert found.status == "inconclusive"
    assert "services.app.healthcheck" in found.manual_steps[0].set


CRASH_LOOP = """netsim: 1
duration: 5s
nodes: {manager: {role: manager, availability: drain}, worker: {count: 3}}
outside: {load_balancer: {nodes: manager}}
services:
  web: {replicas: 6, ports: ["80:80"], work: {cpu: 2ms}}
  sync: {replicas: 6, image: {name: sync, fails_after: 8s}}
load: {users: {from: outside, to: "web:80", rate: 100/s, timeout: 2s}}
"""


@pytest.mark.full
def test_crash_loop_is_reported_by_itself_and_changes_no_other_row() -> None:
    def run(fails_after: str) -> netsim.Result:
        scenario = loads(CRASH_LOOP, overrides={"services.sync.image.fails_after": fails_after})
        return netsim.run(scenario, effort="verdict", failure_matrix=True)

    def list_endings(result: netsim.Result) -> dict[tuple[str, str], object]:
        rows = (row for row in result.summary.failure_matrix if row.target != "sync")
        # Only enough runs show "no impact", and with the loop each takes more of the budget.
        return {
            (row.kind, row.target): (row.has_recovered, row.failed.value == 0, row.observed_s < 150)
            for row in rows
        }

    with_loop = run("8s")

    assert list_endings(with_loop) == list_endings(run("null"))
    assert "crash-loop" in {each.cause for each in with_loop.summary.problems}
