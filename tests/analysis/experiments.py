"""Shortcuts for tests that look at single experiments."""

from __future__ import annotations

from dataclasses import replace

import pytest

from netsim.analysis.experiment.effort import EFFORTS
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import StoppingRule
from netsim.scenario.schema.root import Scenario


def hold(scenario: Scenario, factor: float = 1.0) -> Experiment:
    """Return the experiment at a scenario's highest peak, with the scenario's own length."""
    return Experiment(scenario, load_factor=factor, scope="load").list_peaks()[0]


def decide(scenario: Scenario, max_runs: int = 1) -> Evidence:
    return Runner().decide(hold(scenario), StoppingRule(min(4, max_runs), max_runs))


def set_effort(monkeypatch: pytest.MonkeyPatch, **values: float) -> None:
    for level, effort in EFFORTS.items():
        monkeypatch.setitem(EFFORTS, level, replace(effort, **values))
