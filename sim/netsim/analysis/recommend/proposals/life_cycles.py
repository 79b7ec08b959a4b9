"""Changes for workers that come and go. They set the program's own option if it has one."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.analysis.recommend.change import ScenarioChange, propose_settings
from netsim.core.messages import Message, message
from netsim.scenario.problems import PathTuple
from netsim.scenario.programs import identify_endpoint
from netsim.scenario.schema.root import Scenario


def propose_static_pool(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose that all workers run all the time."""
    if where in scenario.services and scenario.services[where].work.spare_workers:
        step = message("change.static_pool", service=where)
        yield from _propose(scenario, where, ("pm", "static"), (("spare_workers",), None), step)


def propose_preloading(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose forking new workers from a parent that has loaded the application."""
    recycle = scenario.services[where].work.recycle if where in scenario.services else None
    if recycle and not (recycle.preload or recycle.exits):
        step = message("change.preload", service=where)
        yield from _propose(
            scenario, where, ("preload", True), (("recycle", "preload"), True), step
        )


def propose_no_recycling(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose that workers serve any number of requests."""
    if where in scenario.services and scenario.services[where].work.recycle:
        step = message("change.no_recycling", service=where)
        yield from _propose(scenario, where, ("max_requests", 0), (("recycle",), None), step)


def _propose(
    scenario: Scenario,
    service: str,
    option: tuple[str, object],
    setting: tuple[PathTuple, object],
    step: Message,
) -> Iterator[ScenarioChange]:
    """Change a key of `work` if the scenario has it, or else the option from which it follows."""
    path, value = setting
    if scenario.get_input_at(("services", service, "work", path[0])):
        yield from propose_settings(scenario, {("services", service, "work", *path): value}, step)
        return
    name, value = option
    if name in identify_endpoint(scenario, service).facts["options"]:
        values = {("services", service, "software_options", name): value}
        yield from propose_settings(scenario, values, step)
