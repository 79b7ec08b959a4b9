"""Bottleneck candidates: the CPU time that Docker's networking adds to each packet.

This work runs on the CPUs and threads of the applications, so it looks like a shortage of those.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Any

from netsim.analysis.capacity.bottlenecks.base import BottleneckCandidate, TrialMeasurements
from netsim.analysis.capacity.bottlenecks.delays import (
    MIN_DELAY_SHARE,
    iter_allowed_latencies,
    split_latency_s,
    sum_unqueued_s,
)
from netsim.analysis.capacity.bottlenecks.transfers import iter_slow_bulk_transfers
from netsim.analysis.capacity.host_network import plan_host_network
from netsim.analysis.experiment.improvement import MIN_REMOVED_FRACTION
from netsim.analysis.experiment.new_values import format_overrides, load_changed_values
from netsim.core.cause import load_cause_kinds
from netsim.core.criteria import BUSY_UTILIZATION, SATURATED_UTILIZATION
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_NS, PS_PER_S
from netsim.network.linux.host_profile import STAGE_DESCRIPTIONS
from netsim.network.linux.tcp import load_tcp_constants
from netsim.network.model.entities import Model
from netsim.network.path.reachability import UnreachableError
from netsim.network.path.trace import trace
from netsim.results.metrics.active_periods import list_active_periods_ps
from netsim.scenario.problems import PathTuple

#: The waits that grow with the time for which a request holds a CPU or a worker.
_CPU_WAITS = ("queue:cpu", "queue:threads", "queue:nic_rx", "queue:workers")
_WORK = {*STAGE_DESCRIPTIONS, "app.work", "app.wait"} - {"core.wake", "irq.moderation"}


def find_packet_cost_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield the costliest part of the network for each workload that it may hold back."""
    found: dict[str, tuple[str, float] | None] = {}
    for name, statistic, allowed_s in iter_allowed_latencies(trial):
        parts_s = split_latency_s(trial, name, statistic)
        if parts_s.total() > allowed_s and not trial.scenario.load[name].bulk:
            found[name] = found.get(name) or find_costly_part(parts_s, allowed_s)
    for name, speed_bps, _ in iter_slow_bulk_transfers(trial):
        parts_s = _split_skb_cost_s(trial.model, name)
        cpus = parts_s.total() * speed_bps / 8 / load_tcp_constants().unit_bytes
        # Less cannot fill even one core. On a full link, the host network only saves headers.
        if cpus >= BUSY_UTILIZATION and not _fills_link(trial, name):
            found[name] = find_costly_part(parts_s)
    for name, costly in found.items():
        if costly:
            yield from _build_candidate(trial.model, name, *costly)


def find_costly_part(parts_s: Counter[str], allowed_s: float = 0.0) -> tuple[str, float] | None:
    """Return the cause whose stages explain much of a latency, and their share of the work.

    They either take much of the time themselves, or much of the work for which requests queue.
    A smaller part counts if it alone takes the latency over `allowed_s` at any load.
    """
    table = {code: kind.stages for code, kind in load_cause_kinds().items() if kind.stages}
    costs_s = {code: sum(parts_s[stage] for stage in stages) for code, stages in table.items()}
    code = max(costs_s, key=costs_s.__getitem__)
    explained_s = costs_s[code]
    if not explained_s:
        return None
    share = explained_s / sum(time_s for name, time_s in parts_s.items() if name in _WORK)
    if 0 < sum_unqueued_s(parts_s) - allowed_s < explained_s:
        return code, share
    if share >= MIN_REMOVED_FRACTION:
        explained_s += sum(parts_s[name] for name in _CPU_WAITS)
    return (code, share) if explained_s >= MIN_DELAY_SHARE * parts_s.total() else None


def _fills_link(trial: TrialMeasurements, workload: str) -> bool:
    resources = trial.metrics.resources
    periods_ps = list_active_periods_ps(trial.scenario, trial.records, [workload])
    links = resources.list_by_kind("nic_tx", "switch")
    return (
        bool(links) and resources.measure_busiest(links, periods_ps).mean >= SATURATED_UTILIZATION
    )


def _split_skb_cost_s(model: Model, workload: str) -> Counter[str]:
    """Return the CPU seconds of each stage for one piece of a bulk transfer."""
    load = model.scenario.load[workload]
    (target,) = load.to.members  # A bulk transfer has no group.
    parts_s = Counter[str]()
    try:
        rows = trace(model, load.from_, target, load_tcp_constants().unit_bytes)["request"]
    except UnreachableError:
        return parts_s
    for row in rows:
        if row["stage"] in _WORK:
            parts_s[row["stage"]] += row["ns"] * PS_PER_NS / PS_PER_S
    return parts_s


def _build_candidate(
    model: Model, workload: str, code: str, share: float
) -> Iterator[BottleneckCandidate]:
    """Yield the candidate, unless no run without these stages could confirm it."""
    scenario = model.scenario
    relief: dict[PathTuple, Any]
    if code == "userland_proxy":
        relief = {("nodes", name, "userland_proxy"): False for name in scenario.nodes}
        text = message("bottleneck.userland_proxy", workload=workload, share=share)
    elif code == "encryption":
        names = [name for name, spec in scenario.networks.items() if spec.encrypted]
        relief = {("networks", name, "encrypted"): False for name in names}
        text = message("bottleneck.encryption", workload=workload, share=share, networks=names)
    else:
        values = plan_host_network(model, workload)
        relief = load_changed_values(scenario, format_overrides(values))
        text = message("bottleneck.virtual_network", workload=workload, share=share)
    if relief:
        yield BottleneckCandidate(code, workload, text, relief, calls=[("load", workload)])
