"""fq_codel and flow hashes, against single trials of Linux 6.12 on links of 10 Mbit/s."""

from __future__ import annotations

from typing import Any

import pytest

import netsim
from netsim.analysis.inputs.loading import loads

TWO_NODES = """
netsim: 1
duration: 4s
warmup: 0s
runs: 1
nodes:
  a: {role: manager, labels: {rack: a}, nic: {rate: 10Mbit}}
  b: {labels: {rack: b}, nic: {rate: 1Gbit}}
networks: {net: {mtu: 1370}}
services:
  src: {networks: [net], placement: {constraints: [node.role == manager]}}
  dst: {networks: [net], placement: {constraints: [node.role == worker]}, work: {cpu: 10us}}
"""
TUNNELS = {
    "vxlan": {},
    "esp": {"networks.net.encrypted": "true"},
    "wireguard": {"underlay.vpn": "wireguard"},
}
PROBE = "rate: 20/s, datagram: 100B"
#: The lab's link had no ring, in which two full packets take this long.
RING_S = 0.0025


def measure(values: dict[str, str], **workloads: str) -> Any:
    load = ", ".join(f"{name}: {{from: src, to: dst, {x}}}" for name, x in workloads.items())
    scenario = loads(f"{TWO_NODES}load: {{{load}}}", overrides=values)
    return netsim.run(scenario, effort="verdict", engine="fast").workload_metrics


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rate", "flows", "p50_s", "loss"),
    [
        (1160, 1, 0.158, 0.165),
        (1160, 16, 0.0181, 0.167),
        (1930, 1, 3.54, 0.329),
        (1930, 16, 0.0581, 0.497),
    ],
)
def test_codel_limits_a_flood_as_on_linux(rate: int, flows: int, p50_s: float, loss: float) -> None:
    flood = f"rate: {{constant: {rate}/s}}, datagram: 1200B, flows: {flows}"

    found = measure({"duration": "14s"}, flood=flood, probe=PROBE)

    # A single queue oscillates: its real p50 was 47 to 316 ms, depending on the second.
    assert found["flood"].latency_s["p50"].value == pytest.approx(p50_s, rel=0.5)
    assert found["flood"].error_rate.value == pytest.approx(loss, abs=0.03)
    assert found["probe"].latency_s["p50"].value < 0.0009 + RING_S


@pytest.mark.parametrize("tunnel", TUNNELS)
def test_light_flow_passes_a_flood_in_any_tunnel(tunnel: str) -> None:
    found = measure(
        TUNNELS[tunnel] | {"duration": "1s"}, flood="rate: 1400/s, datagram: 1200B", probe=PROBE
    )

    assert found["probe"].latency_s["p50"].value < 0.0011 + RING_S
    assert found["flood"].latency_s["p50"].value > 0.1


@pytest.mark.slow
def test_full_qdisc_drops_only_from_its_longest_queue() -> None:
    found = measure({"duration": "1s"}, flood="rate: 40000/s, datagram: 1200B", probe=PROBE)

    assert found["flood"].completed < 10_240 + 1000  # The limit, and one second of the link.
    assert found["probe"].failed == 0


@pytest.mark.slow
@pytest.mark.parametrize("tunnel", TUNNELS)
@pytest.mark.parametrize("device", ["spine", "default", "layer2+3", "layer3+4", "encap3+4"])
def test_flows_use_both_links_only_if_the_hash_tells_them_apart(device: str, tunnel: str) -> None:
    values = {
        "spine": {"nodes.a.nic.rate": "1Gbit", "fabric.leaf_spine.uplink": "10Mbit"},
        "default": {"nodes.a.nic.bond.links": "2"},
    }.get(device, {"nodes.a.nic.bond.xmit_hash_policy": device})
    is_spread = device == "encap3+4" or (tunnel == "vxlan" and device in ("spine", "layer3+4"))

    found = measure(values | TUNNELS[tunnel], copy="bulk: 1GiB, flows: 16")

    assert found["copy"].goodput_bps.value == pytest.approx(
        18.8e6 if is_spread else 9.2e6, rel=0.15
    )
