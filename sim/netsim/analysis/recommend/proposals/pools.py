"""Proposals for the size of connection pools, and for how long they keep their connections."""

from __future__ import annotations

import math
from collections.abc import Iterator
from itertools import product
from typing import Any

from netsim.analysis.capacity.bottlenecks.base import TARGET_UTILIZATION, get_proposed
from netsim.analysis.capacity.bottlenecks.connections import MAX_POOL_SIZE
from netsim.analysis.capacity.diagnosis import Diagnosis
from netsim.analysis.recommend.catalog import get_proposed_max_age_ps
from netsim.analysis.recommend.change import ScenarioChange, join_changes, propose_settings
from netsim.analysis.recommend.load_generator import list_variants
from netsim.core.grouping import group_by_key
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.core.units import format_exact_duration
from netsim.network.limits.max_connections import count_servers, find_connection_cap, list_pools_to
from netsim.scenario.call_graph import iter_endpoint_calls
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.client import ClientSpec
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.work import CallSpec
from netsim.scenario.time_scales import estimate_response_ps

MAX_GROWTH_FACTOR = 16
#: Keeping connections is proposed if this share of the requests has opened one.
MIN_CONNECTING_SHARE = 0.1
#: It can relieve a CPU only if accepting them takes this fraction of a service's CPU time.
MIN_CONNECT_CPU_FRACTION = 0.1


def propose_larger_pool(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose at least twice the connections for each pool, or the streams for a channel."""
    pools = group_by_key(
        ((path[1], x.to.label, repr(x.connection)), path) for path, x in cause.calls.items()
    )
    for (client, _, _), paths in pools.items():
        call = cause.calls[paths[0]]
        policy = call.connection
        if policy.kind != "pool":
            continue
        key, old = ("streams", policy.streams) if policy.streams > 1 else ("pool", policy.size)
        # A queue at the server inflates the demand, so the growth in one step is limited.
        new = math.ceil(old * min(max(cause.scale, 2.0), MAX_GROWTH_FACTOR))
        # By square-root staffing, a small pool needs relatively more room for random peaks.
        new = min(MAX_POOL_SIZE, max(new, math.ceil(new * TARGET_UTILIZATION + 2 * math.sqrt(new))))
        callee = call.to.short_label if isinstance(call, CallSpec) else None
        step = message("change.pool", client=client, callee=callee, old=old, new=new)
        if key == "streams":
            step = message("change.streams", client=client, old=old, new=new)
        values = {(*path, "connection", key): new for path in paths}
        yield from propose_settings(cause.scenario, values, step)


def propose_smaller_pools(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose a pool size with which the full pools of all callers fit a server's limit."""
    model = cause.model
    server = cause.service
    caps = (find_connection_cap(model, task) for task in model.tasks_of(server))
    cap = cause.scenario.external.get(server) or next(caps, None)
    if not (cap and cap.connections):
        return
    pools = list_pools_to(model, server)
    size = (
        cap.connections * count_servers(model, server) // max(1, sum(x.task_count for x in pools))
    )
    values = {
        (*path, "connection", key): size
        for each in pools
        for path, key in product(each.key_paths, ("pool", "min_size", "max_idle"))
        if 0 < size < (getattr(each.call.connection, key) or 0)
    }
    step = message("change.smaller_pools", service=server, new=size)
    yield from propose_settings(cause.scenario, values, step)


def propose_keep_alive(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose that the calls which often connect keep their connections, and then the workloads."""
    connecting = {path: x for path, x in cause.calls.items() if _connects_often(cause, path, x)}
    for is_workload in (False, True):
        changes = [
            change
            for path, client in connecting.items()
            if (path[0] == "load") == is_workload
            for change in _keep_connections(cause, path, client)
        ]
        if changes:
            yield join_changes(changes)


def propose_connection_reuse(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose keeping the connections whose setup is expensive, by TLS or in their server."""
    changes = [
        change
        for path, _, call in iter_endpoint_calls(cause.scenario)
        if (path in cause.calls or path[1] in cause.services) and _connects_often(cause, path, call)
        if call.connection.tls or _is_expensive_to_accept(cause, call) or cause.code == "workers"
        for change in _keep_connections(cause, path, call)
    ]
    if changes:
        yield join_changes(changes)


def _is_expensive_to_accept(cause: Diagnosis, call: CallSpec) -> bool:
    specs = (
        cause.scenario.endpoints.get(cause.model.graph.get_callee("", x)) for x in call.to.members
    )
    works = (spec.work for spec in specs if spec)
    return any(x.connect_cpu.mean > MIN_CONNECT_CPU_FRACTION * x.cpu.mean for x in works)


def _connects_often(cause: Diagnosis, path: PathTuple, client: ClientSpec) -> bool:
    policy = client.connection
    if isinstance(client, WorkloadSpec) and (client.bulk or client.datagram):
        return False
    if (
        policy.connects_per_request >= MIN_CONNECTING_SHARE
        or policy.max_kept_connections < policy.size
    ):
        return True
    usage = cause.trial.get_connection_usage(path) if cause.trial else None
    return not usage or usage.opened >= MIN_CONNECTING_SHARE * usage.requests


def _estimate_busy_connections(cause: Diagnosis, path: PathTuple, client: ClientSpec) -> float:
    """Return the connections that each sender uses on average (Little's law), or 0 if unknown."""
    trial = cause.trial
    usage = trial.get_connection_usage(path) if trial else None
    if not (trial and usage):
        return 0.0
    senders = len(trial.model.tasks_of(str(path[1]))) or 1
    period_ps = trial.scenario.warmup_ps + trial.scenario.duration
    return usage.requests / senders * estimate_response_ps(cause.scenario, path) / period_ps


def _keep_connections(
    cause: Diagnosis, path: PathTuple, client: ClientSpec
) -> Iterator[ScenarioChange]:
    """Propose removing whatever makes a call or workload close its connections early."""
    old = client.connection
    is_workload = path[0] == "load"
    size = get_proposed("pool_size" if is_workload else "idle_connections")
    busy = _estimate_busy_connections(cause, path, client)
    size = max(size, math.ceil(busy / TARGET_UTILIZATION))
    values: dict[str, Any] = {} if old.pool else {"pool": size}
    if old.requests and old.requests < get_proposed("requests_per_connection"):
        values["requests"] = get_proposed("requests_per_connection") if old.pool else None
    if old.max_idle is not None and old.max_idle < old.size:
        values["max_idle"] = min(old.size, max(size, 4 * old.max_idle))
        # A pool that opens these on demand slows its server down, and then opens all the others.
        if isinstance(client, CallSpec) and _is_expensive_to_accept(cause, client):
            values["min_size"] = max(old.min_size, values["max_idle"])
    shortest_ps = {"idle": get_proposed("idle_s") * PS_PER_S, "max_age": get_proposed_max_age_ps()}
    for key, least_ps in shortest_ps.items():
        if (getattr(old, key) or math.inf) < least_ps:
            values[key] = f"{get_proposed('idle_s')}s"
    settings = [f"{key}: {value}" for key, value in values.items() if value]
    step = message("change.keep_alive", workload=path[1], settings=settings)
    if not is_workload:
        step = message(
            "change.reuse_connections", client=path[1], callee=client.to.label, settings=settings
        )
    return propose_settings(
        cause.scenario, {(*path, "connection", k): x for k, x in values.items()}, step
    )


def propose_tcp_keepalive(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose TCP keepalive probes before IPVS, a NAT or a firewall forgets a connection."""
    scenario = cause.scenario
    names = cause.services
    seconds = get_proposed("tcp_keepalive_time_s")
    gateway = scenario.outside.nat_gateway
    if cause.code in ("gateway_timeout", "firewall_timeout"):
        names = list(dict.fromkeys(str(path[1]) for path in cause.calls))
        timeouts_ps = [group.firewall.idle_timeout for group in scenario.nodes.values()]
        timeouts_ps += (group.public.idle_timeout for group in scenario.nodes.values())
        timeouts_ps.append(gateway.idle_timeout if gateway else None)
        seconds = max(1, min(filter(None, timeouts_ps), default=0) // PS_PER_S // 2)
    elif scenario.duration < seconds * PS_PER_S and cause.code != "ipvs_timeout":
        return
    if names := [name for name in names if name in scenario.endpoints]:
        paths = [(*scenario.get_endpoint_path(x), "sysctls", "tcp_keepalive_time") for x in names]
        step = message("change.tcp_keepalive", services=names, seconds=seconds)
        yield ScenarioChange.from_keys_and_value(paths, seconds, step)


def propose_shorter_idle_time(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose that pools close their idle connections before the server does."""
    spec = cause.scenario.endpoints.get(cause.service)
    if not (spec and spec.work.keepalive_timeout):
        return
    server_ps = spec.work.keepalive_timeout
    values = {
        (*path, "connection", "idle"): format_exact_duration(server_ps // 2)
        for path, client in cause.calls.items()
        if client.connection.pool and (client.connection.idle or math.inf) >= server_ps
    }
    step = message("change.idle", service=cause.service, idle_s=server_ps / 2 / PS_PER_S)
    for variant in list_variants(cause.scenario, values):
        yield from propose_settings(cause.scenario, variant, step)
