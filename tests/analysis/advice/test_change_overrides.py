"""The `--set` options of a change produce exactly the scenario that was simulated."""

from __future__ import annotations

from functools import cache
from pathlib import Path

import pytest

from netsim.analysis.advice.remedies import REMEDY_PROPOSERS_BY_CAUSE
from netsim.analysis.advice.steady_state import to_steady_state
from netsim.analysis.advice.trial import Trial
from netsim.analysis.loading import load
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.report.messages import render
from netsim.scenario.problems import ScenarioError
from netsim.simulation.runner.run import get_simulator

pytestmark = pytest.mark.slow

SCENARIOS = Path(__file__).parents[3] / "scenarios"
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
    "east-west",
    "encrypted-overlay",
    "long-connections",
    "session-affinity",
)

load_cached = cache(load)


@pytest.mark.parametrize("name", SCENARIO_NAMES)
def test_overrides_of_capacity_changes_match_the_simulated_values(name: str) -> None:
    file = SCENARIOS / f"{name}.yaml"
    scenario = load_cached(file)
    short = to_steady_state(scenario).model_copy(
        update={"duration": PS_PER_S, "warmup": PS_PER_S // 10, "thresholds": ()}
    )
    model = build_model(short)
    trial = Trial(short, model, [get_simulator("fast")(short, model, 1, 0)])
    changes = [
        change for candidate in trial.bottleneck_candidates for change in candidate.proposed_changes
    ]

    assert changes
    assert all(render(candidate.description) for candidate in trial.bottleneck_candidates)
    for change in changes:
        title, expected = render(change.title), change.apply_to(scenario).model_dump()
        assert load(file, change.cli_overrides).model_dump() == expected, title


@pytest.mark.parametrize("code", REMEDY_PROPOSERS_BY_CAUSE)
def test_overrides_of_fault_remedies_match_the_simulated_values(code: str) -> None:
    checked = 0
    for file in (*sorted(SCENARIOS.glob("*.yaml")), Path(__file__).parent / "traefik.yaml"):
        scenario = load_cached(file)
        distinct_changes = {
            repr(change): change
            for where in (*scenario.services, *scenario.networks, "managers")
            for change in REMEDY_PROPOSERS_BY_CAUSE[code](scenario, where)
        }
        for change in distinct_changes.values():
            try:
                overridden = load(file, change.cli_overrides)
            except ScenarioError:  # The trial of such a change is rejected too.
                continue
            title, expected = render(change.title), change.apply_to(scenario).model_dump()
            assert overridden.model_dump() == expected, title
            checked += 1

    assert checked
