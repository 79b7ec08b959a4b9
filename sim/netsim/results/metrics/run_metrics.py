"""The metrics that thresholds and the capacity search read, without building an entire result."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property

from netsim.network.build import build_surviving_model
from netsim.network.model.entities import Model
from netsim.results.metrics.active_periods import list_active_periods_ps
from netsim.results.metrics.bottleneck import find_bottleneck
from netsim.results.metrics.calls import group_accounts_by_callee
from netsim.results.metrics.connection_limits import (
    add_measured_connects,
    add_response_time_to_think_time,
    find_connection_limit_bottleneck,
    find_exhausted_limit,
)
from netsim.results.metrics.failovers import compute_failover_metrics
from netsim.results.metrics.periods import Period, list_no_fault_periods
from netsim.results.metrics.resources import ResourceStatistics, compute_node_metrics
from netsim.results.metrics.workloads import compute_workload_metrics
from netsim.results.records.accounts import Account
from netsim.results.records.columns import OutageColumn
from netsim.results.records.run_record import EndpointRecord, RunRecord
from netsim.results.schema.failovers import FailoverMetrics
from netsim.results.schema.place import Place
from netsim.results.schema.resources import Bottleneck, NodeMetrics
from netsim.results.schema.workloads import WorkloadMetrics


@dataclass(frozen=True)
class RunMetrics:
    """The estimates over all runs of a model, together with the records that they come from."""

    model: Model
    records: Sequence[RunRecord]
    workloads: dict[str, WorkloadMetrics]
    resources: ResourceStatistics
    bottleneck: Bottleneck
    #: The time to which thresholds on counts refer, if it is not the duration of the runs.
    count_period_ps: int | None = None
    #: The closed loops that may not saturate a resource, as if they were open ones.
    paced_users: tuple[str, ...] = ()

    @cached_property
    def nodes(self) -> dict[str, NodeMetrics]:
        """The metrics of every node by name. Computed on first use, since trials rarely need it."""
        return compute_node_metrics(self.model, self.resources, self.records)

    @cached_property
    def failovers(self) -> list[FailoverMetrics]:
        """The recovery from each fault and operation, in time order."""
        return compute_failover_metrics(self.records, self.limit_exhausted_by_events)

    @cached_property
    def measured_model(self) -> Model:
        """The model for static limit checks, with the rates of requests and connections seen."""
        model = add_response_time_to_think_time(self.model, self.workloads)
        return add_measured_connects(model, self.records)

    @cached_property
    def surviving_model(self) -> Model | None:
        """The swarm that the first run's events leave. None without events, or if it is unknown."""
        # The demand model knows only the first primary of a replica set.
        return None if self.model.scenario.replica_sets else self.final_model

    @cached_property
    def final_model(self) -> Model | None:
        """The placement at the end of the first run, if events may have changed it."""
        run = self.records[0]
        if not run.final_services:
            return None
        return build_surviving_model(self.measured_model, run.final_services, run.down_nodes)

    @cached_property
    def limit_exhausted_by_events(self) -> Bottleneck | None:
        """A table or range of ports that suffices with all nodes, but not with the survivors."""
        if not self.records[0].down_nodes or self.surviving_model is None:
            return None
        exhausted = find_exhausted_limit(self.surviving_model)
        if exhausted is None or find_exhausted_limit(self.measured_model):
            return None
        return exhausted

    @property
    def tightest_limit(self) -> Bottleneck | None:
        """The fullest table or range of ports, if it is fuller than `bottleneck`."""
        if self.limit_exhausted_by_events:
            return self.limit_exhausted_by_events
        return find_connection_limit_bottleneck(self.measured_model, self.bottleneck)

    @cached_property
    def no_fault_periods(self) -> list[Period]:
        """The time before the first fault or operation, and the time after the last recovery."""
        return list_no_fault_periods(self.model.scenario, self.records)

    @cached_property
    def accounts_by_callee(self) -> list[dict[str, list[Account]]]:
        """For each run, the accounts of the requests and calls to each service."""
        return [group_accounts_by_callee(run) for run in self.records]

    def list_accounts(self, place: Place) -> list[Account]:
        """Return the account of a place in each run that has one."""
        return [run.accounts[place] for run in self.records if place in run.accounts]


def compute_run_metrics(
    model: Model, records: Sequence[RunRecord], *, brief: bool = False
) -> RunMetrics:
    """Compute the metrics of all workloads and resources.

    Args:
        model: The simulated system.
        records: Its complete runs.
        brief: Whether to skip the confidence intervals of resources and the data for charts.

    Returns:
        The metrics. Their model and records leave out the events of the warm-up.
    """
    if model.scenario.undisturbed_ps < 0:
        model = _drop_warmup_events(model)
        records = [*map(_drop_warmup_effects, records)]
    resources = ResourceStatistics(records, brief=brief)
    workloads = {
        name: compute_workload_metrics(name, load, records, brief=brief)
        for name, load in model.scenario.load.items()
    }
    periods_ps = list_active_periods_ps(model.scenario, records, model.scenario.workloads)
    bottleneck = find_bottleneck(model, resources, periods_ps)
    return RunMetrics(model, records, workloads, resources, bottleneck)


def _drop_warmup_events(model: Model) -> Model:
    """Return the model without these events. Containers keep the networks that they joined."""
    scenario = model.scenario
    warmup = scenario.with_only_warmup_events()
    containers = {
        name: spec.model_copy(update={"networks": warmup.list_container_networks(name)})
        for name, spec in scenario.containers.items()
    }
    later = {
        key: tuple(each for each in getattr(scenario, key) if each.at >= 0)
        for key in ("faults", "operations")
    }
    return replace(model, scenario=scenario.model_copy(update={**later, "containers": containers}))


def _drop_warmup_effects(record: RunRecord) -> RunRecord:
    later = [index for index, event in enumerate(record.failovers) if event["at_s"] >= 0]
    endpoints = record.endpoints
    if not any(x["what"] == "unhealthy" and float(str(x["t_s"])) >= 0 for x in record.timeline):
        endpoints = {name: _drop_unhealthy_counts(each) for name, each in endpoints.items()}
    sessions = {}
    for name, each in record.sessions.items():
        is_measured = each.outages_ps[:, OutageColumn.SERVED_AGAIN] >= 0
        sessions[name] = replace(each, outages_ps=each.outages_ps[is_measured])
    return replace(
        record.with_events(later),
        job_interruptions=[each for each in record.job_interruptions if each.at_ps >= 0],
        sessions=sessions,
        endpoints=endpoints,
    )


def _drop_unhealthy_counts(endpoint: EndpointRecord) -> EndpointRecord:
    tasks = {name: task._replace(unhealthy_count=0) for name, task in endpoint.tasks.items()}
    return replace(endpoint, tasks=tasks)
