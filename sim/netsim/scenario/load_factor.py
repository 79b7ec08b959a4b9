"""Scaling of a scenario's load, for `--load 3x` and for capacity searches."""

from __future__ import annotations

import hashlib
import math
from collections.abc import Collection, Iterator
from dataclasses import replace

from netsim.core.units import MAX_EVENT_RATE_PER_S, MAX_SIZE_BYTES
from netsim.scenario.peaks import get_peak_rates
from netsim.scenario.problems import Problem, ScenarioError
from netsim.scenario.schema.load import MAX_FLOWS_PER_WORKLOAD, MAX_USERS_PER_WORKLOAD, WorkloadSpec
from netsim.scenario.schema.root import Scenario


def scale_scenario_load(
    scenario: Scenario, factor: float, only: Collection[str] | None = None
) -> Scenario:
    """Return a copy of a scenario with its workloads multiplied by a factor.

    Request rates are multiplied at every point of their profile. Users, and the size and flows of
    a bulk transfer, are multiplied and rounded to at least 1. Background work does not change.

    Args:
        scenario: The scenario to scale.
        factor: The factor, which must be positive.
        only: The names of the workloads to scale. If None, all are scaled, and the factor is
            recorded in the scenario's `overrides` and hash.

    Raises:
        ScenarioError: A scaled value exceeds the maximum that scenarios allow.
        ValueError: The factor is not a positive, finite number.
    """
    if not (factor > 0 and math.isfinite(factor)):
        raise ValueError(f"the load factor must be positive, got {factor:g}")
    load = {
        name: _scale_workload(workload, factor).fit_pool_to_rate()
        if only is None or name in only
        else workload
        for name, workload in scenario.workloads.items()
    }
    scaled = scenario.with_workloads(load)
    if problems := list(_iter_excessive_scaled_load_problems(scaled, factor)):
        raise ScenarioError(problems)
    if factor != 1:
        scaled._stated_load_rps = None
    if only is None:
        scaled._overrides = replace(scenario.overrides, load=scenario.overrides.load * factor)
        text = f"{scenario.sha256}\n--load {factor:g}x"
        scaled._sha256 = hashlib.sha256(text.encode()).hexdigest()
    return scaled


def compute_load_factor_for_rate(scenario: Scenario, rps: float) -> float:
    """Return the factor that brings the peak rates of a scenario's workloads to `rps` in total.

    The total covers the external workloads or, if there are none, all that send requests.

    Raises:
        ScenarioError: One of these workloads has users instead of a rate, or there are none.
    """
    workloads = list_counted_workloads(scenario)
    rates = get_peak_rates(scenario)
    peaks = [rates[name] for name in workloads if name in rates]
    if len(peaks) < len(workloads) or not sum(peaks):
        text = "a rate can replace only workloads that have a rate"
        help = "pass a factor such as 2x" if workloads else 'add a workload under "load"'
        if scenario.is_generated and not workloads:
            text = "no service of the stack seems to get requests from users"
            help = 'add "x-netsim: {role: app}" to the service that does'
        raise ScenarioError([Problem(f"--load {rps:g}/s", 0, 0, "BAD_VALUE", "", text, help)])
    return rps / sum(peaks)


def _scale_workload(workload: WorkloadSpec, factor: float) -> WorkloadSpec:
    if workload.rate is not None:
        points = tuple((time_ps, rate * factor) for time_ps, rate in workload.rate.points)
        return workload.model_copy(update={"rate": replace(workload.rate, points=points)})
    if workload.sessions:
        keys = ["sessions"]
    elif workload.users is not None:
        keys = ["users"]
    else:
        keys = ["bulk", "flows"]
    update = {key: max(1, round(getattr(workload, key) * factor)) for key in keys}
    pool = workload.connection.pool
    if factor < 1 and pool and "users" in update and pool > update["users"]:
        # A pool opens all its connections in turn, so those of the removed users must go too.
        connection = workload.connection.replace(pool=max(update["users"], round(pool * factor)))
        workload = workload.model_copy(update={"connection": connection})
    return workload.model_copy(update=update)


def _iter_excessive_scaled_load_problems(scenario: Scenario, factor: float) -> Iterator[Problem]:
    for name, workload in scenario.workloads.items():
        peak_per_s = workload.rate.peak_per_s if workload.rate else 0.0
        for key, maximum, amount, unit in (
            ("rate", MAX_EVENT_RATE_PER_S, peak_per_s, "/s"),
            ("users", MAX_USERS_PER_WORKLOAD, workload.users or 0, " users"),
            ("sessions", MAX_USERS_PER_WORKLOAD, workload.sessions or 0, " sessions"),
            ("bulk", MAX_SIZE_BYTES, workload.bulk or 0, "B"),
            ("flows", MAX_FLOWS_PER_WORKLOAD, workload.flows, " flows"),
        ):
            if amount > maximum:
                yield Problem(
                    *scenario.locate(("load", name, key)),
                    "OUT_OF_RANGE",
                    f"load.{name}.{key}",
                    f"{factor:g}x load is {amount:.16g}{unit}; the maximum is {maximum:.16g}{unit}",
                    "use a smaller load factor",
                )


def list_request_workloads(scenario: Scenario) -> list[str]:
    """Return the names of the workloads that send requests or datagrams, not bulk transfers."""
    return [name for name, workload in scenario.load.items() if workload.bulk is None]


def list_counted_workloads(scenario: Scenario) -> list[str]:
    """Return the names of the workloads whose request rates add up to the reported load.

    These are the workloads from outside the swarm or, if there are none, all request workloads.
    """
    names = list_request_workloads(scenario)
    return [name for name in names if scenario.load[name].from_ == "outside"] or names
