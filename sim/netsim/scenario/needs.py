"""The services that the start or the health check of a task needs."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.root import Scenario


def list_providers(scenario: Scenario, need: str) -> tuple[str, ...]:
    """Return the services whose tasks can meet a need. An external service has none."""
    if need in scenario.replica_sets:
        return scenario.replica_sets[need].members
    return (need,) if need in scenario.services else ()


def iter_needs(scenario: Scenario) -> Iterator[tuple[PathTuple, str, str]]:
    """Yield the key path, the service and the name of each entry of a `needs` that is in force."""
    for name, spec in scenario.services.items():
        for key, owner in (("image", spec.image), ("healthcheck", spec.enabled_healthcheck)):
            for index, need in enumerate(owner.needs if owner else ()):
                yield ("services", name, key, "needs", index), name, need
