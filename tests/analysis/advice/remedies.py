"""Proposes one remedy without a simulation."""

from __future__ import annotations

from netsim.analysis.advice.change import ScenarioChange
from netsim.analysis.advice.diagnosis import Diagnosis
from netsim.analysis.advice.remedies import propose_remedy
from netsim.scenario.schema.root import Scenario


def propose(name: str, scenario: Scenario, where: str, code: str = "") -> list[ScenarioChange]:
    """Return the changes of a remedy for a cause at a place."""
    return list(propose_remedy(name, Diagnosis(scenario, code, where)))
