"""Proposes changes without searching among them."""

from __future__ import annotations

from netsim.analysis.capacity.bottlenecks.base import BottleneckCandidate
from netsim.analysis.capacity.diagnosis import Diagnosis
from netsim.analysis.capacity.trial import Trial
from netsim.analysis.recommend.change import ScenarioChange
from netsim.analysis.recommend.proposals import propose_by_name, propose_changes
from netsim.results.schema.summary import Recommendation, Summary
from netsim.scenario.schema.root import Scenario


def propose(name: str, scenario: Scenario, where: str, code: str = "") -> list[ScenarioChange]:
    """Return the changes of a proposal for a cause at a place."""
    return list(propose_by_name(name, Diagnosis(scenario, code, where)))


def relieve(trial: Trial, limit: BottleneckCandidate) -> list[ScenarioChange]:
    """Return the changes for a bottleneck."""
    return list(propose_changes(Diagnosis.of_bottleneck(trial, limit)))


def list_client_changes(summary: Summary) -> list[Recommendation]:
    """Return the changes to load generators that helped, none of which may be recommended."""
    assert not [key for fix in summary.recommendations for key in fix.set if "load." in key]
    return [each.client_change for each in summary.open_problems if each.client_change]
