"""Tests the devices on their own. `tests/network/path` tests the paths that they form."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

import netsim
from netsim.core.errors import NetsimError
from netsim.network.devices import Bridge, Direction, IpsecTunnel, Nat, Veth
from netsim.network.devices.base import list_stage_names_of_devices

REPOSITORY = Path(__file__).parents[3]


def test_reply_passes_the_devices_in_reverse_but_not_their_stages() -> None:
    chain = (Veth(), Bridge(), Nat("snat"))
    request = list_stage_names_of_devices(chain, Direction.OUTBOUND, is_new=True)
    assert request == ("veth", "bridge", "conntrack.new", "nat.snat", "ip.forward")
    reply = list_stage_names_of_devices(chain, Direction.INBOUND)
    assert reply == ("conntrack.hit", "nat.snat", "ip.forward", "bridge", "veth")


@pytest.mark.parametrize("mtu_bytes", range(1497, 1501))
def test_ipsec_inner_mtu_is_the_largest_packet_that_fits(mtu_bytes: int) -> None:
    def size_on_wire(ip_bytes: int) -> int:
        """RFC 4303: IP header, SPI, sequence and IV, then padded payload and trailer, then ICV."""
        return 20 + 16 + -(-(ip_bytes - 20 + 2) // 4) * 4 + 8

    tunnel = IpsecTunnel()
    inner_bytes = tunnel.inner_mtu_bytes(mtu_bytes)
    assert size_on_wire(inner_bytes) <= mtu_bytes < size_on_wire(inner_bytes + 1)
    assert tunnel.outer_size_bytes(mtu_bytes) == size_on_wire(mtu_bytes)


def test_device_outside_a_simulation_has_no_counters() -> None:
    with pytest.raises(NetsimError):
        _ = Bridge().packets


def test_diagram_shows_the_stages_of_a_trace_in_order() -> None:
    diagram = (REPOSITORY / "docs/images/request-path.svg").read_text()
    trace = netsim.trace(REPOSITORY / "scenarios/quickstart.yaml", "outside", "web:8080")
    not_drawn = {"outside", "switch", "wire", "irq.moderation", "ip.recv", "core.wake", "tcp.recv"}
    expected = [stage.stage for stage in trace.request if stage.stage not in not_drawn]
    # Nor does it show TCP's input, or the lookups for the outer packets of the tunnel.
    text = " ".join(expected).removesuffix(" tcp.input")
    text = text.replace("encap conntrack.hit", "encap").replace("conntrack.hit vxlan", "vxlan")
    expected = text.split()
    assert re.findall(r'class="stage"[^>]*>([^<]+)<', diagram) == expected
