"""Limits that cloud providers put on a NIC: packets per second and baseline bandwidth."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator

from netsim.core.messages import message
from netsim.network.flows import iter_link_crossings, list_flows
from netsim.network.limits.base import Limit, busiest_node_per_group, limit_rule, make_limit
from netsim.network.limits.connections import peak_request_rate
from netsim.network.model.entities import Model

BPS_PER_MBPS = 1e6


def _estimate_traffic(model: Model) -> Iterator[dict[str, float]]:
    """Yield the packets and then the bits per second of each node's NIC in its busier direction."""
    rates = {name: peak_request_rate(load) for name, load in model.scenario.load.items()}
    pps = defaultdict[str, float](float)
    bps = defaultdict[str, float](float)
    for flow in list_flows(model):
        rps = flow.compute_rps(rates)
        for crossing in iter_link_crossings(model, flow):
            packets, bits = crossing.count_packets_and_bits()
            for link, share in crossing.share_by_link.items():
                pps[link] += rps * share * packets
                bps[link] += rps * share * bits
    for by_link in (pps, bps):
        yield {
            name: max(
                sum(by_link[link] for link in links)
                for links in (node.tx_queue_names_per_link, node.switch_port_names_per_link)
            )
            for name, node in model.nodes.items()
        }


@limit_rule
def check_nic_rate_limits(model: Model) -> Iterator[Limit]:
    """Compare the estimated NIC traffic with the NIC's packet rate limit and baseline bandwidth.

    Each node group is represented by its busiest NIC and direction. Bandwidths are in Mbit/s.
    """
    nics = {name: group.nic for name, group in model.scenario.nodes.items()}
    if all(nic.burst is None and nic.pps is None for nic in nics.values()):
        return
    pps, bps = _estimate_traffic(model)
    for node, used in busiest_node_per_group(model, pps):
        if node.nic.pps is not None:
            yield make_limit(
                "nic.packets",
                node.name,
                round(used),
                round(node.nic.pps),
                ("nodes", node.group, "nic", "pps"),
                message("limit.nic_packets", node=node.name, used=round(used), max=node.nic.pps),
                message("limit.fix_nic_packets"),
            )
    for node, used_bps in busiest_node_per_group(model, bps):
        if node.nic.burst is not None:
            yield make_limit(
                "nic.baseline",
                node.name,
                round(used_bps / BPS_PER_MBPS, 1),
                round(node.nic.burst.baseline / BPS_PER_MBPS, 1),
                ("nodes", node.group, "nic"),
                message(
                    "limit.nic_baseline",
                    node=node.name,
                    used_bps=used_bps,
                    max_bps=node.nic.burst.baseline,
                ),
                message("limit.fix_nic_baseline"),
            )
