"""Replays incidents that Swarm users reported (tests/data/swarm/reports.yaml)."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import yaml

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.limits import check_limits
from tests.simulation.controlplane.messages import assert_contains_message
from tests.simulation.controlplane.swarms import simulate_runs

REPORTS: dict[str, dict[str, Any]] = yaml.safe_load(
    (Path(__file__).parents[2] / "data" / "swarm" / "reports.yaml").read_text()
)


def incident_yaml(name: str) -> str:
    return f"netsim: 1\n{REPORTS[name]['scenario']}"


@pytest.mark.slow
@pytest.mark.parametrize("name", REPORTS)
def test_incident_has_reported_outcome_and_cause(name: str) -> None:
    (record,) = simulate_runs(incident_yaml(name), 1)
    expected = REPORTS[name]["ends"]
    assert [outcome.state for outcome in record.outcomes] == [state for state, _ in expected]
    for outcome, (_, messages) in zip(record.outcomes, expected, strict=True):
        assert (outcome.cause is None) == (not messages)
        for code, params in messages.items():
            assert_contains_message(outcome.cause, code, **params)


@pytest.mark.slow
def test_threshold_on_unreachable_recovery_fails_with_cause() -> None:
    """The threshold must fail rather than be inconclusive."""
    name = "full-cluster-start-first"
    text = incident_yaml(name) + "thresholds: [failover.replaced < 60s]\n"
    result = netsim.run(loads(text), runs=1, effort="verdict").to_dict()
    threshold = result["thresholds"][0]
    assert threshold["status"] == "fail"
    assert result["failovers"][0]["cause"]["code"] == "no_suitable_node"


@pytest.mark.slow
def test_single_replica_is_down_during_image_pull_unless_start_first() -> None:
    for name, has_outage in (("one-replica-big-image", True), ("fix-start-first", False)):
        (row,) = simulate_runs(incident_yaml(name), 1)[0].failovers
        assert (
            float(row["exit_detected_s"] or 0) < float(row["replaced_s"] or 0) - 10
        ) == has_outage


def shared_network_yaml(services: int) -> str:
    """Return a scenario with single-task services and a proxy on one default-sized network."""
    apps = "".join(f"  app-{k}: {{networks: [shared]}}\n" for k in range(services))
    return (
        "netsim: 1\nnodes: {node: {count: 3, role: manager, cores: 8}}\n"
        "networks: {shared: {}}\nservices:\n"
        f'{apps}  proxy: {{networks: [shared], ports: ["8080:80"]}}\n'
    )


@pytest.mark.slow
@pytest.mark.parametrize(("services", "status"), [(112, "near"), (124, "near"), (125, "exceeded")])
def test_address_limit_counts_vips_tasks_load_balancers_and_gateway(
    services: int, status: str
) -> None:
    """Each service needs two addresses, and each node and the gateway one (moby#37338)."""
    checks = check_limits(build_model(loads(shared_network_yaml(services)), audit=True))
    (limit,) = [check for check in checks if check.id == "addresses" and check.where == "shared"]
    assert (limit.used, limit.max, limit.status) == (2 * services + 2 + 3 + 1, 254, status)


OVERLOADED_NODE_YAML = """
netsim: 1
nodes: {node: {role: manager, cores: 2}}
networks: {app: {}}
services: {batch: {replicas: 30, networks: [app], work: {background_threads: 4}, LIMITS}}
"""


@pytest.mark.parametrize(
    ("limits", "is_at_risk"), [("", True), ("resources: {limits: {cpus: 0.05}}", False)]
)
def test_saturated_cpu_is_reported_as_heartbeat_risk(limits: str, *, is_at_risk: bool) -> None:
    """Users blame CPU saturation for mass restarts (moby#43508, moby#48145).

    A real dockerd kept sending heartbeats next to 120 busy threads on two cores, so netsim reports
    the risk but does not simulate a failure.
    """
    checks = check_limits(
        build_model(loads(OVERLOADED_NODE_YAML.replace("LIMITS", limits)), audit=True)
    )
    details = [check.detail for check in checks if check.id == "heartbeats"]
    assert bool(details) == is_at_risk
    assert not is_at_risk or details[0].code == "limit.heartbeats"
