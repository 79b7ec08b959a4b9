"""Rejects UDP workloads whose datagrams need IP fragmentation, which is not simulated."""

from __future__ import annotations

from itertools import product

from netsim.network.model.entities import Model
from netsim.network.model.problems import ModelProblems
from netsim.network.path.reachability import UnreachableError, determine_how_target_is_reached
from netsim.network.path.routes import build_request_packet_path
from netsim.scenario.schema.targets import Target


def check_datagram_sizes(model: Model, problems: ModelProblems) -> None:
    """Report each UDP workload whose datagrams do not fit in one packet on all its paths."""
    for name, load in model.scenario.load.items():
        if load.datagram is None:
            continue
        (target,) = load.to.members  # Validation rejects datagrams to a group.
        max_bytes = largest_datagram_bytes(model, load.from_, target)
        if max_bytes is not None and load.datagram > max_bytes:
            problems.report(
                ("load", name, "datagram"),
                "UNSUPPORTED",
                f"datagrams of {load.datagram} bytes would be fragmented, which netsim cannot "
                f"simulate; one packet holds {max_bytes} bytes on this path",
                f'set "datagram: {max_bytes}B", or raise the MTU',
            )


def largest_datagram_bytes(model: Model, source: str, target: Target) -> int | None:
    """Return the largest UDP payload that a source can send to a target without fragmentation.

    Returns None if the source cannot reach the target.
    """
    sources = (
        [task.name for task in model.services[source]] if source in model.services else [source]
    )
    sizes_bytes = {}  # By the nodes on the path.
    for src in sources:
        try:
            reach = determine_how_target_is_reached(model, src, target)
        except UnreachableError:
            continue  # `check_reachability` reports this.
        for entry_node, dst in product(reach.entry_nodes or (None,), reach.candidates):
            ends = (model.tasks[end].node.name if end in model.tasks else end for end in (src, dst))
            nodes = (entry_node, *ends)
            if nodes not in sizes_bytes:
                path = build_request_packet_path(model, reach, src, dst, entry_node, udp=True)
                sizes_bytes[nodes] = path.mss_bytes
    return min(sizes_bytes.values(), default=None)
