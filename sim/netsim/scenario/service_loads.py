"""Turns the load of single services, as in `--load api=30/s`, into shares and rates."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import NoReturn

from netsim.scenario.call_graph import get_call_graph
from netsim.scenario.fan_out import get_endpoint_fan_out, get_fan_out
from netsim.scenario.load_factor import list_counted_workloads, list_request_workloads
from netsim.scenario.overrides import Overrides
from netsim.scenario.peaks import get_peak_rates
from netsim.scenario.problems import Problem, ScenarioError, suggest_valid_names
from netsim.scenario.schema.root import Scenario

#: The options for `--set`, by key path.
_Values = dict[str, object]
#: Rounding may leave a rate this far from what was asked for.
RATE_TOLERANCE = 0.01


def compute_service_rps(
    scenario: Scenario, rps_by_workload: Mapping[str, float] | None = None
) -> dict[str, float]:
    """Return the requests per second that each service gets, by default at the peak rates."""
    rates = get_peak_rates(scenario) if rps_by_workload is None else rps_by_workload
    totals = defaultdict[str, float](float)
    for name in list_request_workloads(scenario):
        for (service, _), count in get_fan_out(scenario, name).requests_by_handler.items():
            totals[service] += rates.get(name, 0.0) * count
    return dict(totals)


def resolve_service_loads(load: Callable[[Overrides], Scenario], given: Overrides) -> Overrides:
    """Return overrides that give some services their rates, without `service_rps`.

    Without a total rate, the services that requests meet first set it. Each service then gets its
    rate from its own workload, from a route of a proxy, or from the share of a call.

    Args:
        load: Loads the scenario with some overrides.
        given: The overrides. Their load factor applies on top of all rates.

    Raises:
        ScenarioError: A service is unknown, gets no requests, or cannot get its rate.
    """
    overrides = replace(given, service_rps={}, load=1.0)
    scenario = load(overrides)
    usual = compute_service_rps(scenario)
    for name in given.service_rps:
        if not usual.get(name):
            help = suggest_valid_names(name, usual, "services with requests")
            _reject(name, f'no request with a rate reaches "{name}"', help)
    wanted = {name: given.service_rps[name] for name in usual if name in given.service_rps}
    if overrides.load_rps is None:
        overrides = replace(overrides, load_rps=_estimate_total_rps(scenario, wanted))
    overrides = overrides.with_values(_split_workloads(load(overrides), wanted))
    for name, rps in wanted.items():  # Callers come first.
        overrides = overrides.with_values(_set_share(load(overrides), name, rps))
    reached = compute_service_rps(load(overrides))
    for name, rps in wanted.items():
        if not math.isclose(reached.get(name, 0.0), rps, rel_tol=RATE_TOLERANCE):
            text = f"with the other loads, {name} gets {reached.get(name, 0.0):.3g} req/s"
            _reject(name, text, "leave out the total load, or set the shares of its callers")
    return replace(overrides, load=given.load)


def _reject(service: str, text: str, help: str | None) -> NoReturn:
    raise ScenarioError([Problem(f"--load {service}", 0, 0, "BAD_VALUE", "", text, help)])


def _estimate_total_rps(scenario: Scenario, wanted: Mapping[str, float]) -> float:
    """Return the total at which the outermost of some services get their rates together."""
    usual = compute_service_rps(scenario)
    behind: set[str] = set()
    for name in wanted:
        for call in get_call_graph(scenario).calls_by_caller[name]:
            for callee in call.callees:
                behind.update(get_endpoint_fan_out(scenario, callee).requests_by_endpoint)
    outer = [name for name in wanted if name not in behind] or list(wanted)
    rates = get_peak_rates(scenario)
    total = sum(rates.get(name, 0.0) for name in list_counted_workloads(scenario))
    return total * sum(wanted[name] for name in outer) / sum(usual[name] for name in outer)


def _split_workloads(scenario: Scenario, wanted: Mapping[str, float]) -> _Values:
    """Return the rates of several workloads. Those to other services share what is left."""
    rates = get_peak_rates(scenario)
    names = list_counted_workloads(scenario)
    targets = {x: get_call_graph(scenario).workloads[x].callee_label for x in names}
    own = {name: wanted[target] for name, target in targets.items() if target in wanted}
    if not own or len(names) == 1:
        return {}
    others = [name for name in names if name not in own]
    left = sum(rates[name] for name in names) - sum(own.values())
    if others and left <= 0:
        _reject(targets[next(iter(own))], "it leaves no load for the others", "raise the total")
    for name in others:
        own[name] = left * rates[name] / sum(rates[each] for each in others)
    return {f"load.{name}.rate": f"{rps:.9f}/s" for name, rps in own.items()}


def _set_share(scenario: Scenario, service: str, rps: float) -> _Values:
    """Return the share of the route or call that brings a service the most of its requests."""
    rates = compute_service_rps(scenario)
    paths = {call.path for call in get_call_graph(scenario).list_calls_to(service)}
    for caller, spec in scenario.services.items():
        for route, settings in spec.routes.items() if rates.get(caller) else ():
            indexes = range(len(settings.calls or ()))
            if any(("services", caller, "routes", route, "calls", x) in paths for x in indexes):
                share = min(1.0, rps / rates[caller])
                return {f"services.{caller}.routes.{route}.share": _format_share(share)}
    values: _Values = {}
    for caller, spec in scenario.services.items():
        for index, call in enumerate(spec.calls if rates.get(caller) else ()):
            if ("services", caller, "calls", index) in paths:
                calls = call.count * call.share * rps / rates[service]
                path = f"services.{caller}.calls[{index}]"
                count = math.ceil(round(calls, 6)) or 1
                values |= {f"{path}.share": _format_share(min(1.0, calls / count))}
                values |= {f"{path}.count": str(count)} if count != call.count else {}
    return values


def _format_share(share: float) -> str:
    """Round down, so that shares never add up to more than 100%."""
    return f"{math.floor(round(share * 1e9, 3)) / 1e7:.7f}".rstrip("0").rstrip(".") + "%"
