"""What is advised is written in words that do exactly what was tried: ``--set`` gives the very scenario that was simulated."""

from __future__ import annotations

from functools import cache
from pathlib import Path

import pytest

from netsim.analysis.advice.remedies import REMEDIES
from netsim.analysis.advice.steady_state import to_steady_state
from netsim.analysis.advice.trial import Trial
from netsim.analysis.loading import load
from netsim.network.build import build_model
from netsim.scenario.problems import ScenarioError
from netsim.scenario.replace import replace_values
from netsim.simulation.runner.run import get_simulator

SCENARIOS = Path(__file__).parents[3] / "scenarios"
#: With pools, new connections, burst credit, racks, sites, hypervisors, processor limits, several groups and calls.
NAMES = (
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


@pytest.mark.parametrize("name", NAMES)
def test_changes_against_suspects(name: str) -> None:
    file = SCENARIOS / f"{name}.yaml"
    scenario = load(file)
    short = to_steady_state(scenario).model_copy(
        update={"duration": 10**12, "warmup": 10**11, "thresholds": ()}
    )
    model = build_model(short)
    trial = Trial(short, model, [get_simulator("fast")(short, model, 1, 0)])
    changes = [change for suspect in trial.suspects for change in suspect.changes]
    assert changes
    for change in changes:
        by_hand = load(file, change.words)
        assert by_hand.model_dump() == replace_values(scenario, change.values).model_dump(), (
            change.text
        )


#: Each is read once for all causes.
read = cache(load)


@pytest.mark.parametrize("code", REMEDIES)
def test_remedies_against_faults(code: str) -> None:
    """Of every cause, on scenarios that have what it is about."""
    tried = 0
    for file in (*sorted(SCENARIOS.glob("*.yaml")), Path(__file__).parent / "traefik.yaml"):
        scenario, known = read(file), set[str]()
        for where in (*scenario.services, *scenario.networks, "managers"):
            for change in REMEDIES[code](scenario, where):
                if repr(change) in known:  # whatever place it is about
                    continue
                known.add(repr(change))
                try:
                    by_hand = load(file, change.words)
                except ScenarioError:  # refused with all its reasons, as a trial of it is
                    continue
                assert (
                    by_hand.model_dump() == replace_values(scenario, change.values).model_dump()
                ), change.text
                tried += 1
    assert tried
