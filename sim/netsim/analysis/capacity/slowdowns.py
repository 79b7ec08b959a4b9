"""Explains slowness and imbalance that utilization does not show, from the counters of the runs."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterator
from statistics import fmean

from netsim.analysis.capacity.balancing import estimate_burst_wait_s, explain_balancing
from netsim.analysis.capacity.bottlenecks.base import TrialMeasurements
from netsim.analysis.capacity.bottlenecks.delays import list_largest_delays
from netsim.analysis.capacity.bottlenecks.imbalance import (
    find_node_hot_spot,
    measure_excessive_task_share,
)
from netsim.analysis.capacity.device_slowdowns import (
    explain_full_bond_links,
    explain_userland_proxy,
)
from netsim.core.criteria import BUSY_UTILIZATION, MIN_THROTTLED_FRACTION
from netsim.core.grouping import group_by_key
from netsim.core.messages import message
from netsim.network.demand.compute import compute_demand
from netsim.network.limits.alignment import find_aligned_entry
from netsim.network.model.names import parse_resource_name
from netsim.network.model.resource_labels import resource_label
from netsim.results.metrics.active_periods import list_active_periods_ps
from netsim.results.metrics.node_groups import explain_busiest_nodes
from netsim.results.metrics.resources import HARDWARE_RESOURCE_KINDS, RESOURCE_KIND_NODE_CPU
from netsim.results.schema.summary import Slowdown
from netsim.scenario.open_load import list_awaited_endpoints

# A delay of this fraction of the requests shows in the p99 latency.
MIN_DELAYED_FRACTION = 0.01
HEAVY_THROTTLING_FRACTION = 0.05
# A wait that other balancing would remove is named from this share of the median latency on.
MIN_AVOIDABLE_WAIT_SHARE = 0.25
# The routing mesh matters if it adds this share to a link that is busy or the busiest resource.
MIN_MESH_SHARE, MIN_BUSY_LINK_UTILIZATION = 0.1, 0.3


def explain_slowdowns(trial: TrialMeasurements) -> tuple[Slowdown, ...]:
    """Return what delayed requests or wasted capacity in the runs, as `slowdown.*` messages."""
    return (
        *_explain_strict_turns(trial),
        *_explain_idle_new_tasks(trial),
        *_explain_hot_tasks(trial),
        *_explain_missed_latency(trial),
        *_explain_busy_nodes(trial),
        *explain_syn_retransmissions(trial),
        *_explain_imbalance(trial),
        *_explain_throttling(trial),
        *_explain_mesh_traffic(trial),
        *_explain_short_workloads(trial),
        *explain_full_bond_links(trial),
        *explain_userland_proxy(trial),
    )


def _explain_strict_turns(trial: TrialMeasurements) -> Iterator[Slowdown]:
    """Yield the service behind aligned entry nodes, if that makes up much of the median latency."""
    flow = find_aligned_entry(trial.model)
    if flow is None:
        return
    workload = str(flow.key_path[1])
    median_s = trial.metrics.workloads[workload].latency_s["p50"].value or math.inf
    waited_s = median_s - compute_demand(trial.model).response_time_s[workload]
    # The median request is in the middle of its burst.
    share = min(waited_s, estimate_burst_wait_s(trial.model, flow) / 2) / median_s
    if share >= MIN_AVOIDABLE_WAIT_SHARE:
        service = trial.model.tasks[flow.stops[-1][0]].endpoint
        text = message("slowdown.strict_turns", workload=workload, service=service, share=share)
        yield Slowdown.at(service, text)


def _explain_busy_nodes(trial: TrialMeasurements) -> Iterator[Slowdown]:
    """Yield the zones and groups that stand out, unless another limit matters more."""
    busiest = trial.metrics.bottleneck.resource
    is_cpu = busiest and trial.metrics.resources.get_kind(busiest) == RESOURCE_KIND_NODE_CPU
    for each in explain_busiest_nodes(trial.model, trial.metrics.nodes):
        if each.zone or (is_cpu and not find_node_hot_spot(trial, each.where)):
            yield each


def _explain_hot_tasks(trial: TrialMeasurements) -> Iterator[Slowdown]:
    """Yield the service of the busiest resource, if most of its tasks are far less busy."""
    busiest = trial.metrics.bottleneck
    resources = trial.metrics.resources
    name = parse_resource_name(busiest.resource or "")
    is_full = (busiest.utilization.value or 0) >= BUSY_UTILIZATION
    task = trial.model.tasks.get(name.place)
    if not (task and is_full) or trial.scenario.has_planned_events:
        return
    peers = trial.model.tasks_of(task.endpoint)
    share = fmean(resources.get_utilization(f"{each.name}/{name.device}") for each in peers)
    is_explained = any(each.where == task.endpoint for each in _explain_imbalance(trial))
    if share < BUSY_UTILIZATION / 2 and not is_explained:
        text = message("slowdown.hot_tasks", service=task.endpoint, tasks=len(peers), share=share)
        yield Slowdown.at(task.endpoint, text)


def _find_longest_wait(trial: TrialMeasurements, workload: str) -> str | None:
    """Return the service for whose workers a workload's requests can have waited the longest."""
    waits_ps = {
        name: sum(
            trial.sum_worker_counter(x.name, "wait_sum_ps") for x in trial.model.tasks_of(name)
        )
        for name in sorted(list_awaited_endpoints(trial.scenario, workload))
    }
    return max(waits_ps, key=waits_ps.__getitem__, default=None)


def _explain_missed_latency(trial: TrialMeasurements) -> Iterator[Slowdown]:
    has_syn_note = any(explain_syn_retransmissions(trial))
    endpoints = trial.records[0].endpoints.items()
    throttled = {name for name, x in endpoints if x.throttled_fraction >= MIN_THROTTLED_FRACTION}
    for each in list_largest_delays(trial):
        latency = trial.metrics.workloads[each.workload].latency_s.get(each.statistic)
        if latency is not None and latency.value is None:  # Too few requests have succeeded.
            continue
        awaited = list_awaited_endpoints(trial.scenario, each.workload)
        if has_syn_note and each.component == "syn.retry":
            continue
        yield Slowdown.at(
            each.workload,
            message(
                "slowdown.largest_delay",
                workload=each.workload,
                statistic=each.statistic,
                component=each.component,
                service=_find_longest_wait(trial, each.workload),
                is_throttled=not throttled.isdisjoint(awaited),
                share=each.time_s / each.total_s,
            ),
        )


def explain_syn_retransmissions(trial: TrialMeasurements) -> Iterator[Slowdown]:
    """Yield each call or workload of which many requests wait for a second SYN."""
    runs_by_place = group_by_key((place, run) for run in trial.records for place in run.connections)
    for place, runs in runs_by_place.items():
        usage = [run.connections[place] for run in runs]
        delayed = sum((Counter(each.delayed_by_reason) for each in usage), Counter[str]())
        if any(event["kind"] != "link" for run in runs for event in run.failovers):
            del delayed["packet_lost"]  # The event's causes cover SYNs to a task that is gone.
        for reason, count in delayed.most_common():
            started = (run.accounts[place].started for run in runs)
            share = count / max(count, sum(int(each[-1] - each[0]) for each in started))
            if share >= MIN_DELAYED_FRACTION:
                yield Slowdown.at(
                    usage[0].callee,
                    message(
                        "slowdown.syn_retransmitted",
                        caller=place.caller or place.name,
                        callee=usage[0].callee,
                        reason=reason,
                        share=share,
                    ),
                )


def _explain_imbalance(trial: TrialMeasurements) -> Iterator[Slowdown]:
    scenario = trial.scenario
    # Tasks that stop or start during a run also get unequal shares.
    if scenario.is_autoscaled or scenario.faults or any(step.scale for step in scenario.operations):
        return
    endpoints = trial.records[0].endpoints
    for service in sorted(endpoints, key=lambda name: -endpoints[name].sum_over_tasks("cpu_ps")):
        if len(endpoints[service].tasks) != len(trial.model.tasks_of(service)):
            continue
        share = measure_excessive_task_share(trial, service)
        balancing = explain_balancing(trial, service) if share else None
        if balancing is None:
            continue
        # With a new connection for each request, every task gets its turn in a longer run.
        is_reused = balancing.requests >= 2 * balancing.connections
        if is_reused or balancing.mechanism != "aligned_round_robin":
            yield Slowdown.at(service, balancing.to_message())


def _explain_short_workloads(trial: TrialMeasurements) -> Iterator[Slowdown]:
    """Yield the hardware that is full only while a workload runs, which the mean hides."""
    resources = trial.metrics.resources
    if (trial.metrics.bottleneck.utilization.value or 0) >= BUSY_UTILIZATION:
        return
    for name in trial.scenario.load:
        periods_ps = list_active_periods_ps(trial.scenario, trial.records, [name])
        if not periods_ps:
            continue
        hardware = resources.list_by_kind(*HARDWARE_RESOURCE_KINDS)
        busiest = resources.measure_busiest(hardware, periods_ps)
        if busiest.mean >= BUSY_UTILIZATION:
            label = resource_label(busiest.name)
            text = message(
                "slowdown.while_active", workload=name, resource=label, share=busiest.mean
            )
            yield Slowdown.at(name, text)


def _explain_idle_new_tasks(trial: TrialMeasurements) -> Iterator[Slowdown]:
    record = trial.records[0]
    for name, step in {k: x for x in trial.scenario.operations for k in x.scale or ()}.items():
        old = {task.name for task in trial.model.tasks_of(name)}
        tasks = record.endpoints[name].tasks if name in record.endpoints else {}
        new = [each.requests for task, each in tasks.items() if task not in old]
        share = sum(new) / max(1, sum(each.requests for each in tasks.values()))
        expected = len(new) / max(1, len(tasks)) * min(1, 1 - step.at / record.duration_ps)
        usages = [x for x in record.connections.values() if x.callee == name]
        if share < expected / 4 and any(x.balancer and x.requests >= 2 * x.opened for x in usages):
            text = message("slowdown.idle_new_tasks", service=name, tasks=len(new), share=share)
            yield Slowdown.at(name, text)


def _explain_throttling(trial: TrialMeasurements) -> Iterator[Slowdown]:
    runs_by_name = group_by_key(item for run in trial.records for item in run.endpoints.items())
    throttled = {}
    for name, runs in runs_by_name.items():
        share = fmean(run.throttled_fraction for run in runs)
        if share >= HEAVY_THROTTLING_FRACTION and runs[0].sum_over_tasks("requests"):
            throttled[name] = share
    if names := sorted(throttled, key=throttled.__getitem__, reverse=True):
        yield Slowdown.at(
            names[0], message("slowdown.throttled", services=names, share=throttled[names[0]])
        )


def _explain_mesh_traffic(trial: TrialMeasurements) -> Iterator[Slowdown]:
    sides = {
        link: ((name, direction), links)
        for name, node in trial.model.nodes.items()
        for direction, links in (
            ("inbound", node.switch_port_names_per_link),
            ("outbound", node.tx_queue_names_per_link),
        )
        for link in links
    }
    link = trial.metrics.resources.find_busiest(sides)
    is_busy = trial.metrics.resources.get_utilization(link) >= MIN_BUSY_LINK_UTILIZATION
    side, links = sides[link]
    mesh_bytes = sum(run.mesh_bytes.get(side, 0) for run in trial.records)
    if mesh_bytes and (is_busy or link == trial.metrics.bottleneck.resource):
        total_bytes = sum(run.resources[each].bytes_sent for run in trial.records for each in links)
        if (share := mesh_bytes / max(mesh_bytes, total_bytes)) >= MIN_MESH_SHARE:
            yield Slowdown.at(
                side[0],
                message("slowdown.mesh_traffic", node=side[0], direction=side[1], share=share),
            )
