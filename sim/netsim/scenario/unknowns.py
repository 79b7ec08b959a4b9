"""Which of the three inputs that a stack file lacks are still netsim's own guesses."""

from __future__ import annotations

from netsim.scenario.assumptions import Unknown
from netsim.scenario.fan_out import list_used_endpoints
from netsim.scenario.problems import format_key_path
from netsim.scenario.programs import identify_endpoint
from netsim.scenario.safety import is_assumed_service
from netsim.scenario.schema.root import Scenario


def list_unknowns(scenario: Scenario) -> tuple[Unknown, ...]:
    """Return the inputs on which no statement may rest, unless it names them as its condition."""
    is_unknown: dict[Unknown, bool] = {
        "nodes": scenario.are_nodes_assumed,
        "load": scenario.is_load_assumed,
        "cpu": _are_all_cpu_times_assumed(scenario),
    }
    return tuple(name for name, applies in is_unknown.items() if applies)


def _are_all_cpu_times_assumed(scenario: Scenario) -> bool:
    """Return whether no service on the path of the requests has a given or fitted CPU time."""
    assumed = {x.subject for x in scenario.assumptions if x.is_cpu_time and not x.is_fitted}
    if not assumed:
        return False
    used = [name for name in list_used_endpoints(scenario) if name in scenario.endpoints]
    working = [name for name in used if scenario.endpoints[name].work.cpu.mean]
    return bool(working) and assumed.issuperset(working)


def is_assumed_external(scenario: Scenario, name: str) -> bool:
    """Return whether netsim added an external service, of which it knows only an address."""
    return any(each.path[:2] == ("external", name) for each in scenario.assumptions)


def list_missing_options(scenario: Scenario) -> tuple[str, ...]:
    """Return the arguments of `netsim run` that state each unknown, with example values.

    The nodes are those on which the stack fits. The other examples are the same for every input, so
    that users do not take them for estimates.
    """
    unknowns = list_unknowns(scenario)
    options: list[str] = []
    if "nodes" in unknowns and scenario.is_generated:
        cores = max(each.cores for each in scenario.nodes.values())
        options += ["--nodes", f"{len(scenario.node_names())}x{cores}"]
    elif "nodes" in unknowns:
        for each in filter(lambda each: each.is_node_count, scenario.assumptions):
            options += ["--set", f"{format_key_path(each.path)}={each.value}"]
    if "load" in unknowns:
        options += ["--load", "20/s"]
    if "cpu" in unknowns:
        options += ["--cpu", f"{_choose_main_service(scenario)}=5ms"]
    return tuple(options)


def _choose_main_service(scenario: Scenario) -> str:
    """Return the application whose CPU time is the most likely to matter: one that calls others."""
    used = [name for name in list_used_endpoints(scenario) if name in scenario.services]
    own = [name for name in used if not is_assumed_service(name)] or used
    apps = [name for name in own if identify_endpoint(scenario, name).role == "app"] or own
    return max(apps, key=lambda name: bool(scenario.services[name].calls))
