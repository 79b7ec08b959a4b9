"""The expected demand of a model, and the bound on its load that follows from the certain part."""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from functools import cached_property, partial

from netsim.core.grouping import sum_by_key
from netsim.core.time_units import PS_PER_S
from netsim.network.demand.ledger import ResourceDemand
from netsim.network.demand.times import ResponseTimes
from netsim.network.demand.usage import Usage
from netsim.network.model.entities import Model, cached_per_model, list_peak_models
from netsim.network.model.manager_costs import ManagerDemand, compute_manager_demand
from netsim.scenario.call_graph import get_call_graph, iter_clients, list_queue_consumers
from netsim.scenario.calls import transform_calls, transform_endpoints
from netsim.scenario.fan_out import compute_rps_by_handler
from netsim.scenario.problems import PathTuple
from netsim.scenario.programs import identify_endpoint
from netsim.scenario.schema.distributions import ZERO_DURATION
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import EndpointSpec
from netsim.scenario.schema.work import CallSpec
from netsim.scenario.variants import cached_for_any_load, strip_workloads


@dataclass(frozen=True)
class Demand:
    """What the requests need at the peak of the load that makes a resource busiest.

    Attributes:
        resources: The expected utilizations with evenly balanced replicas, the busiest first. They
            exclude retries, health checks, background threads and bulk transfers, and the time
            that a worker or connection is held while a request waits in a queue.
        rps_by_workload: The peak rate of each workload, except bulk transfers and sessions. For a
            closed loop it is users / (think time + response time).
        response_time_s: The mean response time of each of those workloads without queueing.
        find_limiting: Calculates `limiting`, which most callers never read.
        cpus: The CPUs that each service and container uses, including the kernel's work for it,
            and that each node uses for the routing mesh or its own clients.
        managers: What each manager needs in addition, at any load.
        network_cpus: The part of all `cpus` that packets and new connections take.
    """

    resources: tuple[ResourceDemand, ...]
    rps_by_workload: dict[str, float]
    response_time_s: dict[str, float]
    find_limiting: Callable[[], tuple[ResourceDemand, ...]] = field(repr=False, compare=False)
    cpus: dict[str, float]
    managers: ManagerDemand
    network_cpus: float

    @cached_property
    def limiting(self) -> tuple[ResourceDemand, ...]:
        """The resources that set `max_load_factor`, with the lowest mean utilization possible."""
        return self.find_limiting()

    @property
    def max_load_factor(self) -> float:
        """An upper bound on the multiple of `rps_by_workload` that can be served in full, or inf.

        It holds in the long run, when burst credits are used up and connection tables have filled.
        """
        return 1 / self.limiting[0].utilization if self.limiting else math.inf


def _get_highest_utilization(demand: Demand) -> float:
    """Return the utilization of the busiest resource, or -1 if no resource is used."""
    return demand.resources[0].utilization if demand.resources else -1.0


@cached_per_model
def compute_demand(model: Model) -> Demand:
    """Calculate the demand on a model's initial tasks. Faults and scaling are not considered."""
    peaks = list_peak_models(model)
    if len(peaks) > 1:
        return max(map(compute_demand, peaks), key=_get_highest_utilization)
    return _compute_request_demand(model)(managers=compute_manager_demand(model))


@cached_per_model
def _compute_request_demand(model: Model) -> partial[Demand]:
    """Return the demand without that of the managers, which alone depends on the operations."""
    times = ResponseTimes(model, is_lower_bound=False)
    loads = {name: load for name, load in model.scenario.load.items() if load.bulk is None}
    time_s = {name: times.get_mean_time_s(("load", name)) for name in loads}
    rps = {name: _compute_rps(load, time_s[name]) for name, load in loads.items()}
    usage = Usage(times, rps)
    limiting = partial(find_limiting_resources, model, rps)
    return partial(
        Demand,
        usage.list_utilizations(),
        rps,
        time_s,
        limiting,
        dict(usage.cpus_by_name),
        network_cpus=usage.network_cpus,
    )


def find_limiting_resources(
    model: Model, rps_by_workload: dict[str, float]
) -> tuple[ResourceDemand, ...]:
    """Return `Demand.limiting` for these rates. This is faster, as it needs no packet paths."""
    return _find_limiting_resources(model, tuple(rps_by_workload.items()))


@cached_per_model
def _find_limiting_resources(
    model: Model, rps: tuple[tuple[str, float], ...]
) -> tuple[ResourceDemand, ...]:
    certain = replace(model, scenario=_remove_avoidable_work(model.scenario))
    rates = _get_certain_rps(certain.scenario, dict(rps))
    return Usage(ResponseTimes(certain, is_lower_bound=True), rates).find_tightest_set()


def compute_min_cpus(scenario: Scenario, rps_by_workload: dict[str, float]) -> dict[str, float]:
    """Return the CPUs that each service needs at least for these rates, wherever its tasks run."""
    certain = _remove_avoidable_work(scenario)
    rates = compute_rps_by_handler(certain, _get_certain_rps(certain, rps_by_workload))
    return sum_by_key(
        (name, rps * get_call_graph(certain).handlers[name][index].cpu.mean / PS_PER_S)
        for (name, index), rps in rates.items()
        if name in certain.services
    )


def _get_certain_rps(scenario: Scenario, rates: dict[str, float]) -> dict[str, float]:
    return {k: 0.0 if _has_choice_of_services(scenario.load[k]) else v for k, v in rates.items()}


def _compute_rps(load: WorkloadSpec, response_time_s: float) -> float:
    if load.rate is not None:
        return load.rate.peak_per_s
    cycle_s = load.think_time.mean / PS_PER_S + response_time_s
    return (load.users or 0) / cycle_s if cycle_s else 0.0


def _has_choice_of_services(client: CallSpec | WorkloadSpec) -> bool:
    return len(client.to.members) > 1 and not client.to.replica_set


def _forwards_at_once(scenario: Scenario, name: str) -> bool:
    """Return whether a proxy or a pooler passes a request on before its client can leave."""
    program = identify_endpoint(scenario, name)
    return program.role == "proxy" or bool(program.facts.get("stateless"))


def _remove_avoidable_work(scenario: Scenario) -> Scenario:
    """Return the scenario without the work that may be dropped, cut short or done elsewhere."""
    has_timeouts = any(client.timeout for _, _, client in iter_clients(scenario))
    reduced = _reduce_endpoints(scenario, has_timeouts=has_timeouts)
    return scenario.model_copy(
        update={"services": reduced.services, "containers": reduced.containers}
    )


@cached_for_any_load
def _reduce_endpoints(scenario: Scenario, *, has_timeouts: bool) -> Scenario:
    """Return a scenario with only the certain work of its endpoints. It may lack its load."""

    def reduce_call(_: PathTuple, call: CallSpec) -> CallSpec:
        may_be_cut = call.timeout or call.limits
        if call.optional or (may_be_cut and not call.wait) or _has_choice_of_services(call):
            return call.model_copy(update={"share": 0.0})
        if queue := scenario.queues.get(call.publish or ""):
            broker = scenario.services[queue.at]
            if broker.calls or broker.routes:  # These apply to its requests, but not to messages.
                return call.model_copy(update={"share": 0.0})
            may_drop = queue.size and (queue.overflow == "drop" or not call.wait)
            if may_drop or len(list_queue_consumers(scenario, call.publish)) > 1:
                return call.model_copy(update={"publish": None})
        return call

    def reduce_endpoint(name: str, spec: EndpointSpec) -> EndpointSpec:
        may_cancel = has_timeouts and spec.work.on_disconnect != "finish"
        if not may_cancel or _forwards_at_once(scenario, name):
            return transform_calls(spec, reduce_call)
        cpu = ZERO_DURATION if getattr(spec, "routes", None) else spec.work.cpu
        work = spec.work.model_copy(update={"cpu": cpu, "io_wait": ZERO_DURATION})
        return spec.model_copy(update={"work": work, "calls": (), "routes": {}})

    reduced = transform_endpoints(scenario, reduce_endpoint)
    strip_workloads(reduced)  # It now keeps what is calculated for these endpoints alive.
    return reduced
