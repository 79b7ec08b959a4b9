"""Assembles a `Result` from the records of all runs."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from itertools import islice
from typing import Any

from netsim.core.build_id import hash_installation
from netsim.core.stats.intervals import CONFIDENCE_LEVEL
from netsim.core.time_units import PS_PER_S
from netsim.network.limits import check_limits
from netsim.network.model.names import parse_resource_name, parse_task_name
from netsim.results.findings import collect_run_findings
from netsim.results.metrics.burst_credit import compute_nic_burst_credit_metrics
from netsim.results.metrics.cost_range import (
    add_latency_and_throughput_ranges,
    load_network_stack_uncertainty,
)
from netsim.results.metrics.event_series import add_event_series
from netsim.results.metrics.failure_domains import compute_failure_domain_metrics
from netsim.results.metrics.network import compute_network_metrics
from netsim.results.metrics.node_groups import compute_node_group_metrics
from netsim.results.metrics.request_path import trace_request_paths
from netsim.results.metrics.resource_columns import ColumnarResourceMetrics
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.metrics.samples import collect_per_run_values_by_metric, explain_missing_values
from netsim.results.metrics.services import compute_service_metrics
from netsim.results.metrics.timeseries import compute_timeseries
from netsim.results.metrics.warmup_warnings import find_size_warnings, find_warmup_warnings
from netsim.results.result import MAX_RESOURCES_IN_JSON, ResultData
from netsim.results.scenario_summary import describe_setup
from netsim.results.schema.failovers import TimelineEvent
from netsim.results.schema.manifest import Manifest, ScenarioIdentity
from netsim.results.schema.resources import Bottleneck
from netsim.results.schema.summary import Summary
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds import work_kinds
from netsim.results.versions import get_versions
from netsim.scenario.findings import load_finding_kinds

_KEY_BY_TASK_RESOURCE_KIND = {
    "workers": ("work", "workers"),
    "threads": ("work", "threads"),
    "cpu_limit": ("resources", "limits", "cpus"),
    "pool": ("calls",),
}


def build_result(
    metrics: RunMetrics, checks: Sequence[ThresholdResult], engine: str, wall_s: float
) -> ResultData:
    """Compute all sections of a simulation's result.

    Args:
        metrics: The metrics of at least one complete run. They must not be `brief`.
        checks: The verdicts to list.
        engine: The name of the engine that simulated the runs.
        wall_s: The wall-clock time that the runs took.

    Returns:
        The result. Its `summary` has only the verdict, because the rest needs further simulations.
    """
    model = metrics.model
    records = metrics.records
    scenario = model.scenario
    first = records[0]
    measured_model = metrics.measured_model
    limit = metrics.tightest_limit
    metrics = replace(metrics, bottleneck=limit or _add_source_position_to_bottleneck(metrics))
    samples = collect_per_run_values_by_metric(metrics, MAX_RESOURCES_IN_JSON)
    burst_credit = compute_nic_burst_credit_metrics(model, records)
    warnings = [warning for record in records for warning in record.warnings]
    # Latency changes when burst credit runs out, and a longer warm-up would not fix that.
    if not any(nic.exhausted_runs for nic in burst_credit):
        warnings = [*find_warmup_warnings(scenario, records), *warnings]
    warnings = [*warnings, *find_size_warnings(scenario, records)]
    findings = collect_run_findings(metrics, warnings)
    busiest = dict(islice(metrics.resources.items(), MAX_RESOURCES_IN_JSON))
    sections: dict[str, Any] = {}
    for kind in work_kinds.KINDS:
        sections |= kind.summarize(records)
    result = ResultData(
        scenario=ScenarioIdentity(name=scenario.name, sha256=scenario.sha256),
        summary=Summary(is_load_assumed=scenario.is_load_assumed),
        thresholds=list(checks),
        findings=findings,
        workloads=add_latency_and_throughput_ranges(
            model, metrics.workloads, busiest, load_network_stack_uncertainty(), metrics
        ),
        bottleneck=metrics.bottleneck,
        nodes=metrics.nodes,
        resources=busiest,
        node_groups=compute_node_group_metrics(model, metrics.nodes),
        failure_domains=compute_failure_domain_metrics(model, metrics.resources, records),
        burst_credit=burst_credit,
        services={name: compute_service_metrics(metrics, name) for name in scenario.services},
        **sections,
        failovers=add_event_series(scenario, records, metrics.failovers),
        timeline=[TimelineEvent.model_validate(event) for event in first.timeline],
        limits=list(check_limits(measured_model)),
        setup=describe_setup(model, engine),
        manifest=Manifest(
            seed=first.seed,
            runs=len(records),
            engine=engine,
            versions=get_versions(),
            build=hash_installation(),
            finding_codes=" ".join(load_finding_kinds()),
            wall_s=wall_s,
            simulated_s=sum(record.simulated_ps for record in records) / PS_PER_S,
            events=sum(record.events for record in records),
            confidence_level=CONFIDENCE_LEVEL,
            interval_method="t_interval" if len(records) > 1 else "batch_means",
        ),
        null_reasons=explain_missing_values(metrics),
        network=compute_network_metrics(metrics),
        paths=trace_request_paths(model),
        inputs=scenario.to_input_data() or {},
        samples=samples,
    )
    all_resources = ColumnarResourceMetrics(metrics.resources.build_resources_csv_columns)
    result = result.with_verdict()
    return result.with_tables(all_resources, compute_timeseries(records), scenario.source)


def _add_source_position_to_bottleneck(metrics: RunMetrics) -> Bottleneck:
    """Add the line and column of the scenario key that sets the size of the bottleneck."""
    scenario = metrics.model.scenario
    name = metrics.bottleneck.resource
    if name is None:
        return metrics.bottleneck
    resource = metrics.resources[name]
    group = resource.node.rpartition("-")[0]
    key: tuple[str, ...]
    if resource.kind in _KEY_BY_TASK_RESOURCE_KIND:
        endpoint = parse_task_name(parse_resource_name(name).place).endpoint
        owner = ("containers" if endpoint in scenario.containers else "services", endpoint)
        key = (*owner, *_KEY_BY_TASK_RESOURCE_KIND[resource.kind])
    elif group not in scenario.nodes:
        key = ("outside",)
    elif resource.kind == "node_cpu":
        key = ("nodes", group, "cores")
    else:
        key = ("nodes", group, "nic", "rate")
    line, column = scenario.get_position(key)
    return metrics.bottleneck.model_copy(update={"line": line, "column": column})
