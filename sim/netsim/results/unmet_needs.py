"""Finds the services that never start, because a service that they need never has an address.

A run begins with all tasks running, so it cannot show this.
"""

from __future__ import annotations

from collections.abc import Iterator

from netsim.core.messages import message
from netsim.network.model.entities import Model
from netsim.scenario.call_graph import find_reachable
from netsim.scenario.findings import Finding, make_finding
from netsim.scenario.needs import list_providers
from netsim.scenario.programs import identify_endpoint
from netsim.scenario.schema.root import Scenario

FINDING_UNMET_NEED = "unmet-need"


def find_unmet_needs(model: Model) -> Iterator[Finding]:
    """Yield an error for each need of a start that has no task, or that waits for that start."""
    scenario = model.scenario
    for name, spec in scenario.services.items():
        for index, need in enumerate(spec.image.needs if model.services[name] else ()):
            providers = list_providers(scenario, need)
            is_absent = bool(providers) and not any(model.services[each] for each in providers)
            if not (is_absent or _awaits(scenario, need, name)):
                continue
            product = identify_endpoint(scenario, name).product
            detail = message("scenario.unmet_need", service=name, callee=need, is_absent=is_absent)
            fix = message("scenario.fix_unmet_need", callee=need, product=product)
            location = scenario.get_location(("services", name, "image", "needs", index))
            yield make_finding(FINDING_UNMET_NEED, location, detail, fix)


def _awaits(scenario: Scenario, need: str, name: str) -> bool:
    """Return whether a service gets no address before `name` runs.

    Without a health check, a task has its address as soon as its container starts.
    """
    services = scenario.services
    if need not in services or not services[need].enabled_healthcheck:
        return False
    return name in find_reachable([need], lambda x: services[x].needs if x in services else ())
