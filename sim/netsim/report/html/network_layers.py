"""The names and colors of the network's layers, and of the other components of a latency."""

from __future__ import annotations

from collections.abc import Mapping

from netsim.report.html.charts import BLUE, GRAY, GREEN, ORANGE, PINK, PURPLE, TEAL
from netsim.results.figures.layers import SWARM_NETWORK

_STYLE_BY_LAYER = {
    "nic": ("NIC", BLUE),
    "switch": ("Switch", GRAY),
    "wire": ("Distance", GRAY),
    "vxlan": ("VXLAN", PURPLE),
    "geneve": ("Geneve", PURPLE),
    "bridge": ("Bridge", TEAL),
    "macvlan": ("macvlan", TEAL),
    "ipvlan": ("ipvlan", TEAL),
    "vlan": ("VLAN", TEAL),
    "nat": ("NAT", ORANGE),
    "proxy": ("docker-proxy", ORANGE),
    "ipvs": ("IPVS", PINK),
    "esp": ("IPsec", GREEN),
    "vpn": ("VPN", GREEN),
    "tls": ("TLS", GREEN),
    "dns": ("DNS", GREEN),
    "tcp": ("TCP/IP", GRAY),
    "queue:tcp_window": ("Waiting for TCP window", GRAY),
    "core": ("CPU wake-up", GRAY),
}
_LABEL_BY_COMPONENT = {
    SWARM_NETWORK: "Swarm network",
    "app.work": "Application CPU time",
    "app.wait": "Application I/O wait",
    "outside": "Outside network",
    "queue:outside_window": "Outside network: TCP window",
    "dns.upstream": "Upstream DNS resolver",
    "queue:cpu": "Waiting for CPU",
    "queue:workers": "Waiting for a worker",
    "queue:threads": "Waiting for a thread",
    "queue:connection": "Waiting for a connection",
    "retry": "Failed attempts and backoff",
    "syn.retry": "SYN retransmissions",
    "queue:other": "Other waiting",
    "other": "Other",
}


def get_layer_style(layer: str) -> tuple[str, str]:
    """Return the label and the color of a layer or component. That of a plug-in keeps its name."""
    return _STYLE_BY_LAYER.get(layer, (_LABEL_BY_COMPONENT.get(layer, layer), GRAY))


def label_layers(times_s: Mapping[str, float]) -> dict[str, float]:
    """Return the times of layers or components by their labels."""
    return {get_layer_style(layer)[0]: time_s for layer, time_s in times_s.items()}
