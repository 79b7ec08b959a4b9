"""Weighted least connections (net/netfilter/ipvs/ip_vs_wlc.c)."""

from __future__ import annotations

from netsim.core.jit.records import MemoryBlockReference
from netsim.network.linux.ipvs.layout import FirstPacket, VirtualService
from netsim.network.linux.ipvs.lists import find_least_loaded_destination


def schedule(tables: MemoryBlockReference, service: VirtualService, packet: FirstPacket) -> int:
    """Return the ID of the available backend with the fewest connections per unit of weight."""
    return find_least_loaded_destination(tables, service)
