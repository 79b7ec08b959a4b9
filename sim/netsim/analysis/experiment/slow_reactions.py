"""Finds evidence in a run that something slow is near acting, which only longer runs would show.

A timeout, a limit or an autoscaling rule that is far from acting is no reason for long runs. Near
means within a factor of two: if the slowest of n exponential times is half of a timeout, about one
in n squared reaches it.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property

from netsim.core.criteria import BUSY_UTILIZATION, MIN_SIGNIFICANT_Z_SCORE
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.records.columns import LatencyColumn
from netsim.results.records.histogram import get_bucket_start
from netsim.results.records.latency_components import COLUMN_BY_LATENCY_COMPONENT
from netsim.results.records.run_record import RunRecord, TaskRecord
from netsim.scenario.call_graph import AnyEdge, get_call_graph
from netsim.scenario.fan_out import get_fan_out
from netsim.scenario.schema.call_limits import RateLimit
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.root import Scenario
from netsim.simulation.controlplane.managers.autoscale import compute_desired_replicas

NEAR_FACTOR = 2
#: The response time of an external service that is rare enough for any error limit.
RARE_QUANTILE = 1 - 1e-5
#: The parts of a request's latency that can delay a call outside of its callee, and those that can
#: delay a health check that finds a free worker.
_STALLS = ("retry", "syn.retry", "dns.retry")
_COMPUTING = ("app.work", "queue:cpu", "queue:threads")
_RETRIED_TIMEOUTS = ("any", "no-response")


class LatencyBounds:
    """How long requests can take in a run like this one: twice as long as the slowest did."""

    def __init__(self, scenario: Scenario, record: RunRecord) -> None:
        self._scenario = scenario
        self._record = record
        self.by_endpoint = {
            name: NEAR_FACTOR * get_bucket_start(max(each.latency_histogram, default=0))
            for name, each in record.endpoints.items()
        }
        self.by_workload = {
            name: NEAR_FACTOR
            * int(each.latency_sum_and_max_by_start_slice[:, LatencyColumn.MAX_PS].max())
            for name, each in record.workloads.items()
        }
        #: No workload waits for jobs and asynchronous calls, so the services count too.
        self.longest_ps = max([0, *self.by_endpoint.values(), *self.by_workload.values()])

    def is_near_timeout(self, edge: AnyEdge) -> bool:
        """Return whether a call or workload came close to its timeout."""
        client = edge.spec
        # The rare times of an external service are known, even if no request has met them.
        is_external = any(name in self._scenario.external for name in edge.callees)
        if not client.timeout or (client.timeout > self.longest_ps and not is_external):
            return False
        if isinstance(client, WorkloadSpec):
            return client.timeout <= self.by_workload.get(str(edge.path[1]), self.longest_ps)
        return client.timeout <= self.measure_call_ps(edge, is_awaited=client.wait)

    def measure_call_ps(self, call: AnyEdge, *, is_awaited: bool = True) -> float:
        """Return the bound for a call: that of its callees, unless it may have waited earlier."""
        scenario = self._scenario
        own_ps = self.by_endpoint.get(call.source, 0) if is_awaited else self.longest_ps
        tasks = self._list_tasks(call.source)
        if any(NEAR_FACTOR * task.pool_utilization > 1 for task in tasks):
            return own_ps
        times_ps = [min(own_ps, self._stall_ps)]
        for name in call.callees:
            if name in scenario.external:
                rare_ps = scenario.external[name].response_time.get_quantile(RARE_QUANTILE)
                times_ps.append(rare_ps + NEAR_FACTOR * scenario.get_external_rtt_ps(name))
            else:
                times_ps.append(self.by_endpoint.get(name, own_ps))
        return max(times_ps)

    def is_near_check_timeout(self, name: str) -> bool:
        """Return whether a health check of a service may have to wait for its timeout."""
        spec = self._scenario.services[name]
        check = spec.enabled_healthcheck
        if not check or check.timeout > self.by_endpoint.get(name, 0):
            return False
        # It does not wait for the calls of other requests, unless they hold all workers.
        is_full = self._count_most_requests(name) >= spec.work.workers
        return is_full or bool(spec.consume) or check.timeout <= self._computing_ps

    def estimate_memory_bytes(self, name: str) -> float:
        """Return the most memory that a task of a service may use."""
        spec = self._scenario.endpoints[name]
        requests = min(self._count_most_requests(name), spec.work.workers)
        return spec.memory.base + spec.memory.per_request * requests

    def _count_most_requests(self, name: str) -> float:
        """Return how many requests may be at one task at once, by Little's law."""
        requests = max((task.requests for task in self._list_tasks(name)), default=0)
        mean = requests * self.by_endpoint.get(name, 0) / self._record.duration_ps
        return mean + MIN_SIGNIFICANT_Z_SCORE * (1 + math.sqrt(mean))  # Even rare ones can meet.

    def _list_tasks(self, name: str) -> Iterable[TaskRecord]:
        endpoint = self._record.endpoints.get(name)
        return endpoint.tasks.values() if endpoint else ()

    @cached_property
    def _stall_ps(self) -> float:
        return self._measure_components_ps(_STALLS)

    @cached_property
    def _computing_ps(self) -> float:
        return self._measure_components_ps(_COMPUTING)

    def _measure_components_ps(self, names: Sequence[str]) -> float:
        """Return the bound for some parts of the latency, from their mean at each latency."""
        columns = [COLUMN_BY_LATENCY_COMPONENT[name] for name in names]
        longest_ps = 0.0
        for each in self._record.workloads.values():
            totals_ps = each.components_ps[:, columns].sum(axis=1)
            longest_ps = max([longest_ps, *(totals_ps / each.used_counts)])
        return NEAR_FACTOR * longest_ps


def _iter_edges(scenario: Scenario) -> Iterator[AnyEdge]:
    """Yield the calls and the workloads that send requests."""
    graph = get_call_graph(scenario)
    yield from graph.calls
    yield from (graph.workloads[name] for name in scenario.load)


def list_rarely_failing(
    scenario: Scenario, records: Sequence[RunRecord], workloads: Sequence[str]
) -> list[str]:
    """Return those of some workloads for which a timeout or a feedback loop was near in a run."""
    if any(find_feedback_period_ps(scenario, record) for record in records):
        return list(workloads)
    by_run = [LatencyBounds(scenario, record) for record in records]
    near = []
    for name in workloads:
        calls = get_fan_out(scenario, name).calls
        needed = (call for call, count in calls.items() if count and not call.spec.optional)
        edges: list[AnyEdge] = [get_call_graph(scenario).workloads[name], *needed]
        if any(bounds.is_near_timeout(edge) for bounds in by_run for edge in edges):
            near.append(name)
    return near


def find_feedback_period_ps(scenario: Scenario, record: RunRecord) -> int:
    """Return the period of the slowest feedback loop that a run came close to starting, or 0.

    Retries, emptied pools, health checks and out-of-memory kills turn a rare burst into a lasting
    overload, which a run without such a burst does not show (Bronson et al., Metastable Failures in
    Distributed Systems, HotOS 2021).
    """
    bounds = LatencyBounds(scenario, record)
    periods_ps = [
        edge.spec.patience_ps
        for edge in _iter_edges(scenario)
        if _does_timeout_add_work(edge)
        if bounds.is_near_timeout(edge)
    ]
    for name, service in scenario.services.items():
        check = service.enabled_healthcheck
        if check and bounds.is_near_check_timeout(name):
            periods_ps.append(check.retries * (check.interval + check.timeout))
        limit_bytes = service.resources.limits.memory or math.inf
        if service.memory.per_request and bounds.estimate_memory_bytes(name) > limit_bytes:
            periods_ps.append(bounds.by_endpoint.get(name, 0))
    return max(periods_ps, default=0)


def _does_timeout_add_work(edge: AnyEdge) -> bool:
    """Return whether a timeout repeats the request, or has all connections opened again."""
    retries = edge.spec.retries
    is_retried = bool(retries.max) and retries.retry_on in _RETRIED_TIMEOUTS
    return is_retried or edge.spec.connection.on_error == "discard_all"


def find_longest_feedback_ps(metrics: RunMetrics) -> int:
    """Return the longest `find_feedback_period_ps` of any run."""
    return max(find_feedback_period_ps(metrics.model.scenario, each) for each in metrics.records)


def explain_near_reaction(metrics: RunMetrics) -> Message | None:
    """Return what may act only after some short runs have ended, if they show anything."""
    for record in metrics.records:
        for kind, name in _iter_near_reactions(metrics, record):
            return message("long_runs.near", kind=kind, name=name)
    return None


def _iter_near_reactions(metrics: RunMetrics, record: RunRecord) -> Iterator[tuple[str, str]]:
    scenario = metrics.model.scenario
    bounds = LatencyBounds(scenario, record)
    duration_s = record.duration_ps / PS_PER_S
    for each in record.call_limits:  # A burst or a queue can hide an excess for a while.
        is_fast = isinstance(each.limit, RateLimit) and (
            each.calls > BUSY_UTILIZATION * each.limit.rate * duration_s
        )
        if is_fast or each.rejected or each.delayed > (1 - BUSY_UTILIZATION) * each.calls:
            yield "limit", each.caller
    for call in get_call_graph(scenario).calls:
        probe = call.spec.active_check
        if probe and probe.timeout <= bounds.measure_call_ps(call, is_awaited=call.spec.wait):
            yield "check", call.source
    for name, spec in scenario.services.items():
        if bounds.is_near_check_timeout(name):
            yield "check", name
        if spec.autoscale and _may_scale(metrics, record, name):
            yield "autoscale", name
    yield from (("memory", name) for name in _iter_full_memory(metrics, bounds))
    # Users who think for long fill a busy resource only after several of their requests.
    if (metrics.bottleneck.utilization.value or 0) > BUSY_UTILIZATION:
        yield from (("users", name) for name, load in scenario.load.items() if load.think_time.mean)


def _iter_full_memory(metrics: RunMetrics, bounds: LatencyBounds) -> Iterator[str]:
    model = metrics.model
    used_bytes = Counter[str]()
    for name, spec in model.scenario.endpoints.items():
        task_bytes = round(bounds.estimate_memory_bytes(name))
        if task_bytes > (spec.resources.limits.memory or math.inf):
            yield name
        for task in model.tasks_of(name):
            used_bytes[task.node.name] += task_bytes
    for name, total in used_bytes.items():
        if total > (model.scenario.nodes[model.nodes[name].group].memory or math.inf):
            yield name


def _may_scale(metrics: RunMetrics, record: RunRecord, name: str) -> bool:
    """Return whether an autoscaler would act on its metric, or on the noise in that."""
    spec = metrics.model.scenario.services[name]
    rule = spec.autoscale
    tasks = metrics.model.services[name]
    if not (rule and tasks):
        return False
    requests = record.endpoints[name].sum_over_tasks("requests")
    total = requests * PS_PER_S / record.duration_ps
    if rule.target.requests is None:
        pools = (record.resources[f"{task.name}/workers"] for task in tasks)
        total = sum(pool.busy_ps for pool in pools) / (record.duration_ps * spec.work.workers)
    counted = requests * min(1.0, rule.interval / 2 / record.duration_ps)
    noise = MIN_SIGNIFICANT_Z_SCORE / math.sqrt(1 + counted)
    wanted = (compute_desired_replicas(rule, total * (1 + x), len(tasks)) for x in (-noise, noise))
    return any(count != len(tasks) for count in wanted)
