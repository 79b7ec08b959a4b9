"""Routes on the flow engine: a workload that is spread over routes becomes one for each of them, whose rate is its share.

Formulas of queues ask for the work of a service; where its routes differ, that is the mean and the spread of all that come.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.results.records.run_record import RunRecord, WorkloadRecord
from netsim.scenario.call_graph import Course, party_of, routes_of, served
from netsim.scenario.schema.load import Load
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import Service
from netsim.scenario.schema.work import Distribution, RouteWork
from netsim.simulation.analytic.arrival_rates import mean_rate
from netsim.simulation.analytic.durations import cv2

#: The last scenario with routes and what it became: replications ask again.
KEPT: list[tuple[Scenario, Scenario]] = []


def by_route(scenario: Scenario) -> Scenario:
    """The scenario with a workload for each route; itself where there are no routes."""
    if not any(service.routes for service in scenario.services.values()):
        return scenario
    if not KEPT or KEPT[0][0] is not scenario:
        load = {name: one for old in scenario.load for name, one in _split(scenario, old).items()}
        services = {name: _mixed(scenario, name, spec) for name, spec in scenario.services.items()}
        KEPT[:] = [(scenario, scenario.model_copy(update={"load": load, "services": services}))]
    return KEPT[0][1]


def with_specs(model: Model, scenario: Scenario) -> Model:
    """The model of the scenario with these services; what an update gives a task later stays."""
    old = model.scenario.services
    tasks = {
        name: replace(task, spec=scenario.services[task.party])
        if task.party in old and task.spec is old[task.party]
        else task
        for name, task in model.tasks.items()
    }
    services = {
        name: [tasks[one.name] for one in replicas] for name, replicas in model.services.items()
    }
    return replace(model, scenario=scenario, tasks=tasks, services=services)


def _split(scenario: Scenario, name: str) -> dict[str, Load]:
    """A workload by route, each with its share of the rate and of the connections."""
    load = scenario.load[name]
    if load.rate is None or not routes_of(scenario, name):
        return {name: load}
    loads: dict[str, Load] = {}
    for one in served(scenario.services[party_of(scenario, load.to, load.from_)]):
        points = tuple((at, rate * one.share) for at, rate in load.rate.points)
        pool = max(1, round(load.connection.pool * one.share))
        update = {
            "route": one.route,
            "rate": replace(load.rate, points=points),
            "connection": replace(load.connection, pool=pool),
        }
        if one.share:
            loads[f"{name} {one.route}"] = load.model_copy(update=update)
    return loads


def _mixed(scenario: Scenario, name: str, service: Service) -> Service:
    """A service whose own work is that of its routes in the mean, each of which says its own."""
    if not service.routes:
        return service
    works, weights = served(service), [0.0] * len(service.routes)
    for load in scenario.load.values():
        if load.bulk is None and load.datagram is None:
            rate = 1.0 if load.rate is None else mean_rate(load.rate, 0, scenario.duration)
            times = Course(scenario, load.to, load.from_, load.route).times
            weights = [
                weight + rate * times.get((name, k), 0.0) for k, weight in enumerate(weights)
            ]
    update = {
        "cpu": _mixture([one.cpu for one in works], weights),
        "io_wait": _mixture([one.wait for one in works], weights),
    }
    routes = {
        one.route: service.routes[one.route].model_copy(
            update={"work": RouteWork.model_construct(cpu=one.cpu, io_wait=one.wait)}
        )
        for one in works
    }
    return service.model_copy(
        update={"work": service.work.model_copy(update=update), "routes": routes}
    )


def _mixture(parts: list[Distribution], weights: list[float]) -> Distribution:
    """A distribution with the mean and the spread of several that come so often."""
    if len(set(parts)) == 1:
        return parts[0]
    total = sum(weights) or 1.0
    mean = sum(w * part.mean for w, part in zip(weights, parts, strict=True)) / total
    square = (
        sum(w * part.mean**2 * (1 + cv2(part)) for w, part in zip(weights, parts, strict=True))
        / total
    )
    spread = max(0.0, square - mean * mean)
    return (
        Distribution("lognormal", round(mean), spread**0.5 / mean)
        if mean and spread
        else Distribution("constant", round(mean))
    )


def joined(record: RunRecord, scenario: Scenario) -> RunRecord:
    """The record with workloads as the scenario has them, and their routes below them."""
    records: dict[str, WorkloadRecord] = {}
    for name in scenario.load:
        routes = {
            route: one
            for route in routes_of(scenario, name)
            if (one := record.workloads.get(f"{name} {route}")) is not None
        }
        records[name] = _sum(name, routes) if routes else record.workloads[name]
    return replace(record, workloads=dict(sorted(records.items())))


def _sum(name: str, routes: Mapping[str, WorkloadRecord]) -> WorkloadRecord:
    """All requests of a workload, whatever their route."""
    first, *rest = routes.values()
    latency = first.latency.copy()
    for one in rest:
        latency[:, :2] += one.latency[:, :2]
        latency[:, 2] = latency[:, 2].clip(min=one.latency[:, 2])
    latency[:, 0] += latency[:, 1] // PS_PER_S
    latency[:, 1] %= PS_PER_S
    sums = {
        field: sum((getattr(one, field) for one in rest), start=getattr(first, field))
        for field in (
            "fates",
            "ended",
            "histogram",
            "parts",
            "outage",
            "completed_in_period",
            "goodput_bytes_in_period",
        )
    }
    return replace(first, name=name, latency=latency, routes=dict(routes), **sums)
