"""Drops what a stack file's findings say of settings that a scenario or an option has replaced."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from netsim.scenario.findings import Finding
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import ServiceSpec


def _keeps_a_task_in_updates(spec: ServiceSpec) -> bool:
    update = spec.update_config
    return update.order == "start-first" or 0 < update.parallelism < spec.initial_task_count


_IS_SOLVED_BY_CODE: dict[str, Callable[[ServiceSpec], bool]] = {
    "single-replica": lambda spec: spec.initial_task_count > 1,
    "update-downtime": _keeps_a_task_in_updates,
    "update-overlap": lambda spec: spec.update_config.order == "stop-first",
    "missing-healthcheck": lambda spec: spec.enabled_healthcheck is not None,
}


def iter_unsolved_findings(scenario: Scenario) -> Iterator[Finding]:
    """Yield the findings of a scenario's files, for the services that still have the problem."""
    for finding in scenario.findings:
        is_solved = _IS_SOLVED_BY_CODE.get(finding.code)
        specs = {name: scenario.services.get(name) for name in finding.subjects}
        solved = {name for name, spec in specs.items() if is_solved and spec and is_solved(spec)}
        if not solved:
            yield finding
        elif len(solved) < len(specs):
            yield finding.drop_subjects(solved)
