"""What people reported about their swarms, written as scenarios (``tests/data/swarm/reports.yaml``): each comes out as it did for them, with its cause."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import yaml

import netsim
from netsim.analysis.loading import loads
from netsim.network.build import build_model
from netsim.network.limits import check_limits
from tests.simulation.controlplane.messages import assert_contains_message
from tests.simulation.controlplane.swarms import records

REPORTS: dict[str, dict[str, Any]] = yaml.safe_load(
    (Path(__file__).parents[2] / "data" / "swarm" / "reports.yaml").read_text()
)


def scenario(name: str) -> str:
    return f"netsim: 1\n{REPORTS[name]['scenario']}"


@pytest.mark.parametrize("name", REPORTS)
def test_it_comes_out_as_reported(name: str) -> None:
    (record,) = records(scenario(name), 1)
    expected = REPORTS[name]["ends"]
    assert [outcome.state for outcome in record.outcomes] == [state for state, _ in expected]
    for outcome, (_, messages) in zip(record.outcomes, expected, strict=True):
        assert (outcome.cause is None) == (not messages)
        for code, params in messages.items():
            assert_contains_message(outcome.cause, code, **params)


def test_an_expectation_on_what_never_ends_fails_and_says_why() -> None:
    """It is not undecided."""
    name = "full-cluster-start-first"
    text = scenario(name) + "thresholds: [failover.replaced < 60s]\n"
    result = netsim.run(loads(text), runs=1, advice="none").to_dict()
    (found,) = result["thresholds"]
    assert found["status"] == "fail"
    assert result["failovers"][0]["cause"]["code"] == "no_room"


def test_a_service_is_away_while_its_only_task_pulls_unless_the_new_one_starts_first() -> None:
    for name, away in (("one-replica-big-image", True), ("fix-start-first", False)):
        (row,) = records(scenario(name), 1)[0].failovers
        assert (float(row["exit_detected_s"] or 0) < float(row["replaced_s"] or 0) - 10) == away


def shared(services: int) -> str:
    """So many services with one task each on a network of the default size, beside a published one."""
    apps = "".join(f"  app-{k}: {{networks: [shared]}}\n" for k in range(services))
    return (
        "netsim: 1\nnodes: {node: {count: 3, role: manager, cores: 8}}\nnetworks: {shared: {}}\nservices:\n"
        f'{apps}  proxy: {{networks: [shared], ports: ["8080:80"]}}\n'
    )


@pytest.mark.parametrize(("services", "status"), [(112, "near"), (124, "near"), (125, "exceeded")])
def test_services_that_fit_on_a_network_are_counted(services: int, status: str) -> None:
    """Two addresses for each, one for each node's balancer and one for the gateway (moby#37338)."""
    found = check_limits(build_model(loads(shared(services)), audit=True))
    (limit,) = [one for one in found if one.id == "addresses" and one.where == "shared"]
    assert (limit.used, limit.max, limit.status) == (2 * services + 2 + 3 + 1, 254, status)


OVERLOADED = """
netsim: 1
nodes: {node: {role: manager, cores: 2}}
networks: {app: {}}
services: {batch: {replicas: 30, networks: [app], work: {background_threads: 4}, LIMITS}}
"""


@pytest.mark.parametrize(
    ("limits", "risk"), [("", True), ("resources: {limits: {cpus: 0.05}}", False)]
)
def test_full_processors_are_a_risk_for_heartbeats(limits: str, risk: bool) -> None:
    """Reports blame them for containers that all start again (moby#43508, #48145). A real dockerd sent its heartbeats beside 120 threads on two cores, so
    that is told and not foreseen."""
    found = check_limits(build_model(loads(OVERLOADED.replace("LIMITS", limits)), audit=True))
    told = [one.detail for one in found if one.id == "heartbeats"]
    assert bool(told) == risk
    assert not risk or told[0].code == "limit.heartbeats"
