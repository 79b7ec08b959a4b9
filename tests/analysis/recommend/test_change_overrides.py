"""The `--set` options of a change produce exactly the scenario that was simulated."""

from __future__ import annotations

from collections.abc import Iterable
from functools import cache
from pathlib import Path

import pytest

from netsim.analysis.capacity.trial import Trial
from netsim.analysis.inputs.loading import load, loads
from netsim.analysis.recommend.change import propose_settings
from netsim.analysis.recommend.proposals import PROPOSALS_BY_PLACE
from netsim.analysis.recommend.proposals.updates import propose_smaller_batches
from netsim.core.cause import load_cause_kinds
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.report.messages import render
from netsim.scenario.overrides import Overrides
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario
from netsim.simulation.runner.run import get_simulator
from tests.analysis.experiments import hold
from tests.analysis.recommend.proposals import propose, relieve
from tools.examples import EXAMPLE_FILES

pytestmark = pytest.mark.slow

HERE = Path(__file__).parent
SHOP = HERE.parent / "capacity" / "shop.yaml"
MAX_CHANGES_CHECKED = 12
# Together, these cover pools, new connections, burst credit, racks, sites, hypervisors, CPU limits,
# several node groups and calls between services.
SCENARIO_NAMES = (
    "quickstart",
    "node-crash",
    "time-wait-ceiling",
    "conntrack-full",
    "cloud-burst",
    "leaf-spine",
    "two-sites",
    "hypervisor",
    "batch-beside-web",
    "encrypted-overlay",
    "long-connections",
    "session-affinity",
)

#: A change of hardware makes the price unknown, which its options do not express.
PRICES = {"nodes": {"__all__": {"price"}}}

load_cached = cache(load)


def list_places(scenario: Scenario, code: str) -> Iterable[str]:
    """Return the names that `Cause.where` can have for a cause code."""
    if code == "blocked":
        return [str(fault.target) for fault in scenario.faults]
    if code == "failover":
        return scenario.replica_sets
    if code in ("sessions_closed", "dead_sessions", "reconnect_storm"):
        return scenario.sessions
    if code in ("jobs_lost", "slow_redelivery"):
        return [name for name, service in scenario.services.items() if service.consume]
    if "." in code or code in ("stop_grace_period", "imbalance"):
        return [*scenario.services]
    return *scenario.services, *scenario.networks, "managers"


@pytest.mark.full
@pytest.mark.parametrize("name", SCENARIO_NAMES)
def test_overrides_of_capacity_changes_match_the_simulated_values(name: str) -> None:
    file = EXAMPLE_FILES[name]
    scenario = load_cached(file)
    short = hold(scenario).loaded.model_copy(
        update={"duration": PS_PER_S, "warmup": PS_PER_S // 10, "thresholds": ()}
    )
    model = build_model(short)
    trial = Trial(short, model, [get_simulator("fast")(short, model, 1, 0)])
    changes = [
        change for candidate in trial.bottleneck_candidates for change in relieve(trial, candidate)
    ]

    assert changes
    assert all(render(candidate.description) for candidate in trial.bottleneck_candidates)
    for change in changes:
        title = render(change.title)
        expected = change.apply_to(scenario).model_dump(exclude=PRICES)
        assert load(file, change.cli_overrides).model_dump(exclude=PRICES) == expected, title


@pytest.mark.full
@pytest.mark.parametrize("kind", PROPOSALS_BY_PLACE)
def test_overrides_of_fault_proposals_match_the_simulated_values(kind: str) -> None:
    checked = 0
    code = next(k for k, x in load_cause_kinds().items() if kind in x.proposals)
    incidents = sorted((HERE.parents[1] / "data" / "causes").glob("*.yaml"))
    for file in (*EXAMPLE_FILES.values(), *HERE.glob("*.yaml"), SHOP, *incidents):
        scenario = load_cached(file)
        distinct_changes = {
            repr(change): change
            for where in list_places(scenario, code)
            for change in propose(kind, scenario, where, code)
        }
        for change in distinct_changes.values():
            try:
                overridden = load(file, Overrides(change.cli_overrides, add=change.cli_additions))
            except ScenarioError:  # The trial of such a change is rejected too.
                continue
            title = render(change.title)
            expected = change.apply_to(scenario).model_dump()
            assert change.cli_additions or overridden.model_dump() == expected, title
            checked += 1
        if checked >= MAX_CHANGES_CHECKED:
            break

    assert checked


def test_larger_pool_meets_the_connection_limit_of_its_database() -> None:
    scenario = load(EXAMPLE_FILES["quickstart"], {"services.api.calls": "[{to: db}]"})
    step = message("change.pool", client="api", callee="db", old=64, new=128)

    (change,) = propose_settings(
        scenario, {("services", "api", "calls", 0, "connection", "pool"): 128}, step
    )

    assert scenario.services["db"].work.connections is None
    assert change.apply_to(scenario).services["db"].work.connections == 100  # PostgreSQL's default


@pytest.mark.parametrize(("replicas", "batch"), [(4, "1"), (500, "25")])
def test_update_batches_grow_with_the_service(replicas: int, batch: str) -> None:
    text = f"""netsim: 1
nodes: {{n: {{role: manager}}}}
services: {{web: {{replicas: {replicas}, update_config: {{parallelism: 0}}}}}}
operations: [{{at: 1s, update: {{web: {{force: true}}}}}}]
"""

    (change,) = propose_smaller_batches(loads(text), "web")

    assert change.cli_overrides == {"services.web.update_config.parallelism": batch}
