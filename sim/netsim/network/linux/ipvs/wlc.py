"""Weighted least connections (net/netfilter/ipvs/ip_vs_wlc.c)."""

from __future__ import annotations

from netsim.network.linux.ipvs.lists import least_loaded


def schedule(tables, service, packet):
    """Return the first eligible destination with the lowest overhead per weight."""
    return least_loaded(tables, service)
