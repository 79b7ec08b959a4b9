"""Bottleneck candidates: delays that make requests miss a latency threshold at any load."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Any, NamedTuple

from netsim.analysis.capacity.bottlenecks.base import BottleneckCandidate, TrialMeasurements
from netsim.core.data_files import load_data_table
from netsim.core.grouping import group_by_key
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.network.flows import Flow, get_node_name, list_flows
from netsim.network.model.entities import OUTSIDE_ENDPOINT
from netsim.network.path.dns import plan_dns_lookup
from netsim.results.metrics.attribution import compute_latency_breakdown_s
from netsim.scenario.open_load import list_awaited_endpoints
from netsim.scenario.problems import PathTuple, format_key_path
from netsim.scenario.schema.distributions import ZERO_DURATION
from netsim.scenario.schema.work import CallSpec
from netsim.scenario.thresholds import Threshold, parse_thresholds

#: A smaller part of a latency is not worth a change.
MIN_DELAY_SHARE = 0.15
#: The waits for a round trip. Every other `queue:` component disappears at a low load.
_WINDOW_WAITS = ("queue:tcp_window", "queue:outside_window")
_Relief = dict[PathTuple, Any]


class Delay(NamedTuple):
    """A latency component of the requests that decide a missed threshold.

    Attributes:
        workload: The workload of these requests.
        statistic: The statistic of their latency, such as `p99`.
        component: One of `LATENCY_COMPONENTS`.
        time_s: The time in that component.
        total_s: The whole latency.
        allowed_s: The latency that would meet the threshold.
        unqueued_s: The latency without the waits behind other requests.
    """

    workload: str
    statistic: str
    component: str
    time_s: float
    total_s: float
    allowed_s: float
    unqueued_s: float

    @property
    def misses_at_any_load(self) -> bool:
        """Whether the threshold would be missed even if no resource were busy."""
        return self.unqueued_s > self.allowed_s


def list_delays(trial: TrialMeasurements) -> list[Delay]:
    """Return the large components of each latency that misses a threshold, the largest first."""
    delays = []
    for name, statistic, allowed_s in iter_allowed_latencies(trial):
        parts = split_latency_s(trial, name, statistic)
        total_s = sum(parts.values())
        if total_s <= allowed_s:
            continue
        unqueued_s = sum_unqueued_s(parts)
        for component, time_s in parts.most_common():
            delays.append(Delay(name, statistic, component, time_s, total_s, allowed_s, unqueued_s))
    return [x for x in delays if x.component != "other" and x.time_s >= MIN_DELAY_SHARE * x.total_s]


def sum_unqueued_s(parts_s: Counter[str]) -> float:
    """Return a latency without the waits behind other requests."""
    queues = [x for x in parts_s if x.startswith("queue:") and x not in _WINDOW_WAITS]
    return parts_s.total() - sum(parts_s[x] for x in queues)


def iter_workload_thresholds(trial: TrialMeasurements) -> Iterator[tuple[str, Threshold]]:
    """Yield each absolute threshold on a workload, after the name of that workload."""
    for threshold in parse_thresholds(trial.scenario):
        if threshold.kind != "workload" or threshold.relative:
            continue
        for name in threshold.filter_matching_names(trial.scenario.load):
            if name in trial.scenario.load:
                yield name, threshold


def iter_allowed_latencies(trial: TrialMeasurements) -> Iterator[tuple[str, str, float]]:
    """Yield a workload, a statistic of its latency and the seconds that a threshold allows."""
    for name, threshold in iter_workload_thresholds(trial):
        if threshold.limits_latency and "<" in threshold.op:
            yield name, threshold.detail, threshold.limit
        elif threshold.metric == "throughput" and trial.scenario.load[name].users:
            metrics = trial.metrics.workloads[name]
            rps = metrics.throughput_per_s.value
            users = trial.records[0].workloads[name].users
            if ">" in threshold.op and users and rps and rps < threshold.limit:
                # By Little's law, the cycle of each user must become this much shorter.
                excess_s = users / rps - users / threshold.limit
                allowed_s = (metrics.latency_s["mean"].value or 0) - excess_s
                if allowed_s > 0:
                    yield name, "mean", allowed_s


def list_largest_delays(trial: TrialMeasurements) -> list[Delay]:
    """Return the first of `list_delays` for each workload."""
    return [own[0] for own in group_by_key((x.workload, x) for x in list_delays(trial)).values()]


def split_latency_s(trial: TrialMeasurements, workload: str, statistic: str) -> Counter[str]:
    """Return the seconds by component, as a mean over the runs. Deciles stand for a mean."""
    deciles = [0.05 + index / 10 for index in range(10)]
    quantiles = {"max": [1.0], "min": [0.0]}.get(statistic, deciles)
    quantiles = [float(statistic[1:]) / 100] if statistic.startswith("p") else quantiles
    runs = [each.workloads[workload] for each in trial.records if workload in each.workloads]
    splits = [x for run in runs for q in quantiles if (x := compute_latency_breakdown_s(run, q))]
    parts: Counter[str] = Counter()
    for split in splits:
        parts.update({name: time_s / len(splits) for name, time_s in split.items()})
    return parts


def list_causes_of_delay(component: str) -> list[str]:
    """Return the causes that can be behind a component of the latency."""
    causes = load_data_table("changes.yaml")["delays"]
    # Any other component is a stage of the network stack, which each round trip passes.
    return list(causes.get(component, ["round_trips"]))


def list_awaited_flows(trial: TrialMeasurements, workload: str) -> list[Flow]:
    """Return a workload's own flow, and those of the calls for which its requests wait."""
    awaited = list_awaited_endpoints(trial.scenario, workload)

    def is_awaited(flow: Flow) -> bool:
        if isinstance(flow.client, CallSpec):
            return flow.source in awaited and flow.client.wait
        return True

    return [
        flow for flow in list_flows(trial.model) if workload in flow.visits and is_awaited(flow)
    ]


def find_delay_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield the settings that can be behind the largest delay of each workload."""
    for delay in list_largest_delays(trial):
        for code in list_causes_of_delay(delay.component):
            if code in _FINDERS and (code not in _USUAL_DELAYS or delay.misses_at_any_load):
                yield from _FINDERS[code](trial, delay)


def _find_wan(trial: TrialMeasurements, delay: Delay) -> Iterator[BottleneckCandidate]:
    if wan := trial.scenario.fabric.wan:
        awaited = sorted(list_awaited_endpoints(trial.scenario, delay.workload))
        relief: _Relief = {("fabric", "wan"): wan.replace(latency=1, between=type(wan.between)())}
        text = message("bottleneck.wan_hops", time_s=delay.time_s)
        yield BottleneckCandidate("wan_latency", "fabric", text, relief, services=awaited)


def _find_slow_start(trial: TrialMeasurements, delay: Delay) -> Iterator[BottleneckCandidate]:
    scenario = trial.scenario
    awaited = sorted(list_awaited_endpoints(scenario, delay.workload))
    specs = {name: scenario.endpoints[name] for name in awaited if name in scenario.endpoints}
    if names := [name for name, x in specs.items() if x.sysctls.tcp_slow_start_after_idle != 0]:
        paths = map(scenario.get_endpoint_path, names)
        relief: _Relief = {(*path, "sysctls", "tcp_slow_start_after_idle"): 0 for path in paths}
        text = message("bottleneck.slow_start", services=names)
        yield BottleneckCandidate("slow_start", names[0], text, relief, services=names)


def _find_external(trial: TrialMeasurements, delay: Delay) -> Iterator[BottleneckCandidate]:
    scenario = trial.scenario
    for name in sorted(list_awaited_endpoints(scenario, delay.workload)):
        if spec := scenario.external.get(name):
            relief: _Relief = {("external", name): spec.replace(rtt=1, response_time=ZERO_DURATION)}
            time_s = (spec.response_time.mean + scenario.get_external_rtt_ps(name)) / PS_PER_S
            text = message("bottleneck.external", service=name, time_s=time_s)
            yield BottleneckCandidate("external", name, text, relief)


def _find_resolver(trial: TrialMeasurements, delay: Delay) -> Iterator[BottleneckCandidate]:
    """Yield the upstream resolver with the slowest lookup."""
    if delay.component != "dns.upstream":  # `timeouts` finds lost queries.
        return
    model = trial.model
    lookups = {}
    for flow in list_awaited_flows(trial, delay.workload):
        for group, sender in _choose_sender_by_group(trial, flow).items():
            lookup = plan_dns_lookup(model, flow.reachability, sender, flow.member.target)
            if lookup and lookup.upstream_ps:
                lookups[flow, ("nodes", group, "resolver", "latency")] = lookup.upstream_ps
    if not lookups:
        return
    slowest, path = max(lookups, key=lookups.__getitem__)
    text = message(
        "bottleneck.resolver",
        service=slowest.source,
        time_s=lookups[slowest, path] / PS_PER_S,
        setting=format_key_path(path),
    )
    relief: _Relief = {path: 1 for _, path in lookups}
    calls = [flow.key_path for flow, _ in lookups]
    yield BottleneckCandidate("dns", slowest.source, text, relief, calls=calls)


def _choose_sender_by_group(trial: TrialMeasurements, flow: Flow) -> dict[str, str]:
    senders = {}
    for sender in flow.stops[0]:
        if node := trial.model.nodes.get(get_node_name(trial.model, sender)):
            senders[node.group] = sender
    return senders


def _find_chain(trial: TrialMeasurements, delay: Delay) -> Iterator[BottleneckCandidate]:
    """Yield the call that a request repeats most often, each time after the last has returned."""
    counts = {}
    for flow in list_awaited_flows(trial, delay.workload):
        if isinstance(flow.client, CallSpec) and flow.client.count > 1 and not flow.client.parallel:
            counts[flow] = flow.client.count
    if not counts:
        return
    flow = max(counts, key=counts.__getitem__)
    path = (*flow.key_path, "count")
    text = message(
        "bottleneck.round_trips",
        service=flow.source,
        callee=flow.client.to.label,
        count=counts[flow],
        setting=format_key_path(path),
    )
    yield BottleneckCandidate("round_trips", flow.source, text, {path: 1}, calls=[flow.key_path])


def _find_client_rtt(trial: TrialMeasurements, delay: Delay) -> Iterator[BottleneckCandidate]:
    scenario = trial.scenario
    if scenario.load[delay.workload].from_ != OUTSIDE_ENDPOINT:
        return
    # An external service without its own `rtt` must not come closer too.
    relief: _Relief = {
        ("external", name, "rtt"): scenario.get_external_rtt_ps(name) for name in scenario.external
    }
    relief["outside", "rtt"] = 1
    text = message("bottleneck.client_rtt", rtt_s=scenario.outside.rtt / PS_PER_S)
    calls = [("load", delay.workload)]
    yield BottleneckCandidate("client_rtt", delay.workload, text, relief, calls=calls)


def _find_service_time(trial: TrialMeasurements, delay: Delay) -> Iterator[BottleneckCandidate]:
    """Yield the service in whose own code or I/O a request spends the most time."""
    scenario = trial.scenario
    key = "cpu" if delay.component == "app.work" else "io_wait"
    mean_ps = {name: getattr(spec.work, key).mean for name, spec in scenario.endpoints.items()}
    total_ps = Counter[str]()
    for flow in list_awaited_flows(trial, delay.workload):
        name = flow.member.name
        if mean_ps.get(name):
            total_ps[name] += round(flow.visits[delay.workload] * mean_ps[name])
    for name, _ in total_ps.most_common(1):
        path = (*scenario.get_endpoint_path(name), "work", key)
        time_s = mean_ps[name] / PS_PER_S
        text = message("bottleneck.service_time", service=name, key=key, time_s=time_s)
        yield BottleneckCandidate("service_time", name, text, {path: ZERO_DURATION})


_FINDERS = {
    "wan_latency": _find_wan,
    "slow_start": _find_slow_start,
    "external": _find_external,
    "dns": _find_resolver,
    "round_trips": _find_chain,
    "client_rtt": _find_client_rtt,
    "service_time": _find_service_time,
}
#: These are most of any healthy latency. If only a queue takes that over its threshold, the limit
#: is the resource with the queue.
_USUAL_DELAYS = ("round_trips", "client_rtt", "service_time")
