"""Shortcuts for tests that look at single experiments."""

from __future__ import annotations

from dataclasses import replace

import pytest

from netsim.analysis.experiment.allowances import Allowances, load_allowances
from netsim.analysis.experiment.effort import load_budget_constants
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


def allow(**values: float) -> Allowances:
    return replace(load_allowances(), **values)


def set_allowances(monkeypatch: pytest.MonkeyPatch, **values: float) -> None:
    for name, value in values.items():
        monkeypatch.setitem(vars(load_allowances()), name, value)


def set_budget(monkeypatch: pytest.MonkeyPatch, budget_s: float, full_s: float = 0.0) -> None:
    """Give `quick` this much work, whatever the swarm and its verdict are."""
    values = {
        "base_s": budget_s,
        "per_task_s": 0,
        "per_service_s": 0,
        "max_rows_s": 0,
        "reserve_s": 0,
        "verdict_fraction": 1e12,
    }
    if full_s:
        values |= {"full_s": full_s, "full_factor": 1}
    for name, value in values.items():
        monkeypatch.setitem(load_budget_constants(), name, value)
