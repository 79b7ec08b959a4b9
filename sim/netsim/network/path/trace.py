"""Lists the stages of one request and its reply, for `netsim trace` and the report."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from netsim.core.time_units import PS_PER_NS
from netsim.core.units import UnitError
from netsim.network.drivers.overlay import OverlayDriver
from netsim.network.model.entities import Model
from netsim.network.path.dns import compute_dns_lookup_cost, plan_dns_lookup
from netsim.network.path.obstacles import Obstacle
from netsim.network.path.reachability import (
    Reachability,
    UnreachableError,
    determine_how_target_is_reached,
)
from netsim.network.path.routes import (
    build_link_specs_by_resource_name,
    build_reply_packet_path,
    build_request_packet_path,
)
from netsim.network.stage import LinkSpec, PacketPath, StageExecutionContext
from netsim.scenario.calls import format_name_with_kind
from netsim.scenario.schema.targets import Target
from netsim.scenario.target_names import parse_target

DEFAULT_PAYLOAD_BYTES = 100
MIN_FRAME_BYTES = 84  # The shortest Ethernet frame, with preamble and inter-frame gap.


class BlockedPathError(UnreachableError):
    """A path exists, but all its connections fail. `reason` names the rule that stops them."""

    def __init__(self, src: str, dst: Target, obstacle: Obstacle) -> None:
        effect = "time out" if obstacle.effect == "timeout" else "are refused"
        super().__init__(f'connections from "{src}" to "{dst.label}" {effect}')
        self.reason = obstacle.explain()


def trace(
    model: Model, src: str, dst: Target | str, payload_bytes: int = DEFAULT_PAYLOAD_BYTES
) -> dict[str, Any]:
    """Trace a request and its reply over an open connection on an idle system.

    Args:
        model: The swarm.
        src: A service (its first task is used), a task, a container, a node or "outside".
        dst: A target, such as "db", "db.1" or "web:8080". Its first backend responds.
        payload_bytes: The size of the request and of the reply.

    Returns:
        A dictionary with the endpoints, the lists of stages under "lookup", "request" and "reply",
        and "total_ns", which excludes the DNS lookup.

    Raises:
        UnreachableError: There is no path, or an endpoint has no task.
    """
    try:
        dst = parse_target(model.scenario, dst) if isinstance(dst, str) else dst
    except UnitError as error:
        raise UnreachableError(
            f'"{dst}" is not a valid target; expected {error.expected}'
        ) from None
    if src in model.scenario.endpoints:
        tasks = model.tasks_of(src)
        if not tasks:
            sender = format_name_with_kind(model.scenario, src)
            raise UnreachableError(f"{sender} has no running task to send the request")
        src = tasks[0].name
    reachability = determine_how_target_is_reached(model, src, dst)
    if not reachability.candidates:
        raise UnreachableError(f'"{dst}" has no running task to receive the request')
    if reachability.obstacle is not None:
        raise BlockedPathError(src, dst, reachability.obstacle)
    entry_node = reachability.entry_nodes[0] if reachability.entry_nodes else None
    target = reachability.candidates[0]
    links = build_link_specs_by_resource_name(model)
    request = _build_packet_path_trace_rows(
        links,
        build_request_packet_path(model, reachability, src, target, entry_node),
        payload_bytes,
    )
    reply = _build_packet_path_trace_rows(
        links, build_reply_packet_path(model, reachability, src, target, entry_node), payload_bytes
    )
    if model.outside.nat_gateway and model.scenario.is_on_internet(dst.name):
        # Its delay is part of the round trip, which ends the request and begins the reply.
        gateway = request[-1] | {"stage": "nat.gateway", "ns": 0.0}
        request.insert(-1, gateway)
        reply.insert(1, gateway)
    return {
        "from": src,
        "to": str(dst),
        "backend": target,
        "ingress_node": entry_node,
        "kind": reachability.kind,
        "payload_bytes": payload_bytes,
        "lookup": _dns_lookup_trace_rows(model, reachability, src, dst),
        "request": request,
        "reply": reply,
        "peer_entries": _list_peer_entries(model, reachability, src, target, entry_node),
        "total_ns": round(sum(row["ns"] for row in request + reply), 3),
    }


def _list_peer_entries(
    model: Model, reachability: Reachability, src: str, target: str, entry_node: str | None
) -> list[dict[str, str | None]]:
    """Return the overlay's neighbor and forwarding entries that a request and its reply need."""
    if not isinstance(model.networks[reachability.network].driver, OverlayDriver):
        return []
    first_node = entry_node or (model.tasks[src].node.name if src in model.tasks else src)
    last_node = model.tasks[target].node.name
    if first_node == last_node:
        return []
    caller = None if reachability.balancer else src
    return [
        {"node": first_node, "endpoint": target, "owner": last_node},
        {"node": last_node, "endpoint": caller, "owner": first_node},
    ]


def _dns_lookup_trace_rows(
    model: Model, reachability: Reachability, src: str, dst: Target
) -> list[dict[str, Any]]:
    """Return the stages of the DNS lookup that precedes a new connection."""
    lookup = plan_dns_lookup(model, reachability, src, dst)
    if lookup is None:
        return []
    cost = compute_dns_lookup_cost(model, lookup)
    cpu = model.nodes[lookup.node].cpu_resource_name
    parts = (
        ("dns.query", cpu, cost.client_query_cpu_ps),
        ("dns.tcp", cpu, cost.tcp_retry_cpu_ps),
        ("dns.answer", cpu, cost.dockerd_answer_cpu_ps),
        ("core.wake", "-", cost.wake_ps),
        ("outside", "-", cost.upstream_ps),
    )
    return [
        {
            "stage": stage,
            "node": lookup.node,
            "resource": resource,
            "ns": ps / PS_PER_NS,
            "bytes_added": 0,
        }
        for stage, resource, ps in parts
        if ps
    ]


def _build_packet_path_trace_rows(
    links: Mapping[str, LinkSpec], path: PacketPath, payload_bytes: int
) -> list[dict[str, Any]]:
    overhead = 0
    rows = []
    packets = max(1, -(-payload_bytes // path.mss_bytes))
    for stage in path.stages:
        overhead += stage.bytes_added
        if payload_bytes <= stage.skip_up_to_payload_bytes:
            continue
        ps = (
            stage.fixed_ps
            + stage.cold_start_ps
            + stage.message_ps
            + stage.per_packet_ps * packets
            + stage.per_byte_fs * payload_bytes // 1000
        )
        if stage.context == StageExecutionContext.LINK and stage.resource is not None:
            rate = links[stage.resource if stage.link_count == 1 else f"{stage.resource}1"].rate_bps
            wire_bytes = max(payload_bytes + packets * overhead, packets * MIN_FRAME_BYTES)
            ps = wire_bytes * 8 * 10**12 // rate if rate else 0
        rows.append(
            {
                "stage": stage.stage,
                "node": stage.node,
                "resource": (stage.resource or "-")
                + (f"1-{stage.link_count}" if stage.link_count > 1 else ""),
                "ns": ps / PS_PER_NS,
                "bytes_added": stage.bytes_added,
            }
        )
    return rows
