"""Rejects UDP workloads whose datagrams need IP fragmentation, which is not simulated."""

from __future__ import annotations

from netsim.network.model.entities import Model
from netsim.network.model.problems import ModelProblems
from netsim.network.path.reachability import UnreachableError, determine_how_target_is_reached
from netsim.network.path.routes import build_request_packet_path


def check_datagram_sizes(model: Model, problems: ModelProblems) -> None:
    """Report each UDP workload whose datagrams do not fit in one packet on all its paths."""
    for name, load in model.scenario.load.items():
        if load.datagram is None:
            continue
        max_bytes = largest_datagram_bytes(model, load.from_, load.to)
        if max_bytes is not None and load.datagram > max_bytes:
            problems.report(
                ("load", name, "datagram"),
                "UNSUPPORTED",
                f"datagrams of {load.datagram} bytes would be fragmented, which netsim cannot "
                f"simulate; one packet holds {max_bytes} bytes on this path",
                f"set load.{name}.datagram: {max_bytes}B, or raise the MTU",
            )


def largest_datagram_bytes(model: Model, source: str, target: str) -> int | None:
    """Return the largest UDP payload that a source can send to a target without fragmentation.

    Returns None if the source cannot reach the target.
    """
    sizes_bytes: list[int] = []
    sources = (
        [task.name for task in model.services[source]] if source in model.services else [source]
    )
    seen = set()
    for src in sources:
        try:
            reachability = determine_how_target_is_reached(model, src, target)
        except UnreachableError:
            continue  # `check_reachability` reports this.
        for entry_node in reachability.entry_nodes or (None,):
            for dst in reachability.candidates:
                nodes = tuple(
                    model.tasks[end].node.name if end in model.tasks else end for end in (src, dst)
                )
                if (nodes, entry_node) not in seen:
                    seen.add((nodes, entry_node))
                    sizes_bytes.append(
                        build_request_packet_path(
                            model, reachability, src, dst, entry_node, udp=True
                        ).mss_bytes
                    )
    return min(sizes_bytes, default=None)
