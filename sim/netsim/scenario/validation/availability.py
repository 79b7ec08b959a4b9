"""Checks that the swarm can have each event to which `availability` gives a rate."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.scenario.call_graph import list_called_externals
from netsim.scenario.schema.root import Scenario
from netsim.scenario.validation.collector import ProblemCollector


def check_availability(collector: ProblemCollector) -> None:
    """Report each rate that could never apply, with the key that would make it apply."""
    for kind, text, help in _iter_impossible_events(collector.scenario):
        if kind in collector.scenario.availability.rates:
            help = f'{help}, or remove "availability.{kind}"'
            collector.report(("availability", kind), "MISSING", text, help, of_key=True)


def _iter_impossible_events(scenario: Scenario) -> Iterator[tuple[str, str, str]]:
    if not any(_divides_nodes(scenario, label) for label in scenario.list_zone_labels()):
        yield "zone", "the swarm has no zones", 'give its nodes "labels: {zone: [a, b, c]}"'
    if not scenario.fabric.leaf_spine:
        yield "spine", "the fabric has no spines", 'add "fabric: {leaf_spine: {spines: 2}}"'
    if not list_called_externals(scenario):
        yield "external", "no external service is called", 'add one under "external" and call it'
    if all(spec.is_job for spec in scenario.services.values()):
        yield "update", "there is no service to update", 'add one under "services"'
        yield "drain", "there is no service whose tasks could move", 'add one under "services"'
    elif len(scenario.node_names()) < 2:
        yield "drain", "tasks have no other node to move to", 'raise "count" under "nodes"'


def _divides_nodes(scenario: Scenario, label: str) -> bool:
    key = label.removeprefix("node.labels.")
    groups = scenario.nodes.values()
    # Only the model knows the other attributes of a node.
    return key == label or len({x.label(key, i) for x in groups for i in range(x.count)}) > 1
