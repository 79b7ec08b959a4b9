"""Readable labels for resource names, such as "CPU on worker-1" for `worker-1/cpu`."""

from __future__ import annotations

import re
from collections.abc import Sequence

from netsim.core.messages import Message, message
from netsim.network.devices.switch import (
    BACKPLANE_RESOURCE_NAME,
    DIRECTION_DOWNLINK,
    DIRECTION_UPLINK,
    DIRECTION_WAN,
)
from netsim.network.model.names import parse_resource_name

_SWITCH_LINK_PATTERN = re.compile(
    rf"switch/(?P<domain>.+)\."
    rf"(?P<direction>{DIRECTION_UPLINK}|{DIRECTION_DOWNLINK}|{DIRECTION_WAN})\d*"
)
_CODES_WITH_OPTIONAL_PLACE = tuple(
    f"resource.{name}" for name in ("cpu", "nic_tx", "nic_rx", "switch_port", "switch_link")
)


def _label_link(node: str, number: str = "", *, is_outbound: bool) -> Message:
    """Label one direction of a node's link. Only the links of a bond have a number."""
    if number:
        return message("resource.bond_link", node=node, number=number, is_outbound=is_outbound)
    if is_outbound:
        return message("resource.nic_tx", node=node)
    return message("resource.switch_port", node=node)


def resource_label(name: str) -> Message:
    """Return a readable label for a simulated resource, such as a CPU, a NIC or a switch port.

    Args:
        name: The name of a resource in a result, such as `worker-1/eth0.tx`.

    Returns:
        A noun phrase without an article. The tasks of a service share one label, and so do the
        receive queues of a node. A name of unknown form is its own label.
    """
    owner, device, port, lane = parse_resource_name(name)
    if name == BACKPLANE_RESOURCE_NAME:
        return message("resource.backplane")
    if link := _SWITCH_LINK_PATTERN.fullmatch(name):
        return message("resource.switch_link", domain=link["domain"], direction=link["direction"])
    if port is not None:
        return _label_link(port, lane, is_outbound=False)
    if cpu := re.fullmatch(r"cpu(\d*)", device):
        return message("resource.cpu", node=owner, core=cpu[1])
    if queue := re.search(r"\.tx(\d*)$", device):
        return _label_link(owner, queue[1], is_outbound=True)
    if re.search(r"(\.rx|^backlog)\d*$", device):
        return message("resource.nic_rx", node=owner)
    service = re.sub(r"\.\d+$", "", owner)
    labels = {
        "workers": message("resource.workers", service=service),
        "threads": message("resource.threads", service=service),
        "cpu_limit": message("resource.cpu_limit", service=service),
        "snat_ports": message("bottleneck.ports", path=owner, is_snat=True),
        "ephemeral_ports": message("bottleneck.ports", path=owner, is_snat=False),
        "gateway_ports": message("bottleneck.gateway_ports", path=owner),
        "external_rate": message("resource.rate_limit", service=owner),
        "firewall_connections": message("resource.firewall_connections", node=owner),
        "firewall_packets": message("resource.firewall_packets", node=owner),
        "public_rate": message("resource.public_rate", node=owner),
        "ipsec_packets": message("resource.ipsec_packets", path=owner),
        "conntrack": message("bottleneck.conntrack", node=owner),
        "dns_queries": message("resource.dns_queries", node=owner),
        "connections": message("resource.connection_limit", service=owner),
        "rate_limit": message("resource.rate_limit", service=service),
        "concurrency_limit": message("resource.concurrency_limit", service=service),
        "pool": message("resource.connection_pool", client=service),
    }
    return labels.get(device) or message("resource.other", name=name)


def label_busiest(name: str, tied: Sequence[str]) -> Message:
    """Return a label for the mean of each run's busiest resource. `tied` has them, if they differ.

    That mean is above the figure of each single one, so the label names no node, rack or site.
    """
    label = resource_label(name)
    labels = {resource_label(each) for each in tied}
    if len(labels) < 2:
        return label
    if {_drop_place(each) for each in labels} == {_drop_place(label)}:
        return _drop_place(label)
    return message("resource.one_of_several", label=label)


def _drop_place(label: Message) -> Message:
    if label.code not in _CODES_WITH_OPTIONAL_PLACE:
        return label
    place = "domain" if "domain" in label.params else "node"
    return Message(code=label.code, params={**label.params, place: ""})
