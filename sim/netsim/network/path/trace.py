"""The stages between two endpoints, one by one: what `netsim trace` prints."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from netsim.network.model.entities import Model
from netsim.network.path.dns import lookup_cost, plan_lookup
from netsim.network.path.routes import (
    Reachability,
    UnreachableError,
    link_specs,
    reply_path,
    request_path,
    resolve_target,
)
from netsim.network.path.stage import LinkSpec, PacketPath, StageContext

DEFAULT_PAYLOAD_BYTES = 100
MIN_FRAME_BYTES = 84
PS_PER_NS = 1000


def trace(
    model: Model, src: str, dst: str, payload_bytes: int = DEFAULT_PAYLOAD_BYTES
) -> dict[str, Any]:
    """Request and reply of one packet on idle stations and an open connection, to the first back end.

    ``src``: outside, a task, a service (its first task), a container or a node; ``dst``: those,
    ``service:port`` or outside. Raises `ReachError`.
    """
    if src in model.services:
        tasks = model.services[src]
        if not tasks:
            raise UnreachableError(f"{src} has no task")
        src = tasks[0].name
    reached = resolve_target(model, src, dst)
    if not reached.candidates:
        raise UnreachableError(f"{dst} has no task that could answer")
    via = reached.entry_nodes[0] if reached.entry_nodes else None
    target = reached.candidates[0]
    links = link_specs(model)
    request = _stage_rows(
        links, request_path(model, reached, src, target, via, False), payload_bytes
    )
    reply = _stage_rows(links, reply_path(model, reached, src, target, via), payload_bytes)
    return {
        "from": src,
        "to": dst,
        "answered_by": target,
        "entered_by": via,
        "kind": reached.kind,
        "payload_bytes": payload_bytes,
        "lookup": _lookup_rows(model, reached, src, dst),
        "request": request,
        "reply": reply,
        "total_ns": round(sum(line["ns"] for line in request + reply), 3),
    }


def _lookup_rows(model: Model, reached: Reachability, src: str, dst: str) -> list[dict[str, Any]]:
    """What a new connection waits for before it knows the address; not part of the total."""
    asked = plan_lookup(model, reached, src, dst)
    if asked is None:
        return []
    cost = lookup_cost(model, asked)
    station = model.nodes[asked.node].cpu_resource
    parts = (
        ("dns.query", station, cost.query_ps),
        ("dns.tcp", station, cost.tcp_ps),
        ("dns.answer", station, cost.answer_ps),
        ("core.wake", "-", cost.wake_ps),
        ("outside", "-", cost.upstream_ps),
    )
    return [
        {
            "stage": stage,
            "node": asked.node,
            "station": where,
            "ns": ps / PS_PER_NS,
            "bytes_added": 0,
        }
        for stage, where, ps in parts
        if ps
    ]


def _stage_rows(
    links: Mapping[str, LinkSpec], path: PacketPath, payload_bytes: int
) -> list[dict[str, Any]]:
    overhead, lines = 0, []
    packets = max(1, -(-payload_bytes // path.mss_bytes))
    for stage in path.stages:
        overhead += stage.bytes_added
        if payload_bytes <= stage.free_up_to_bytes:
            continue
        ps = (
            stage.fixed_ps
            + stage.cold_start_ps
            + stage.per_packet_ps * packets
            + stage.per_byte_fs * payload_bytes // 1000
        )
        if stage.context == StageContext.LINK and stage.resource is not None:
            rate = links[stage.resource if stage.link_count == 1 else f"{stage.resource}1"].rate_bps
            wire = max(payload_bytes + packets * overhead, packets * MIN_FRAME_BYTES)
            ps = wire * 8 * 10**12 // rate if rate else 0
        lines.append(
            {
                "stage": stage.stage,
                "node": stage.node,
                "station": (stage.resource or "-")
                + (f"1-{stage.link_count}" if stage.link_count > 1 else ""),
                "ns": ps / PS_PER_NS,
                "bytes_added": stage.bytes_added,
            }
        )
    return lines
