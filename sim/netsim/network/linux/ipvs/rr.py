"""Round robin, the only scheduler that Docker configures (net/netfilter/ipvs/ip_vs_rr.c)."""

from __future__ import annotations

from netsim.network.linux.ipvs.layout import REMOVED, dest_at
from netsim.network.linux.ipvs.lists import eligible, following


def changed(tables, service, dest_id, what):
    """Step back to the previous destination when the one chosen last is removed."""
    if what == REMOVED and service.last == dest_id:
        service.last = dest_at(tables, dest_id).prev


def schedule(tables, service, packet):
    """Return the next eligible destination after the last one, wrapping around once."""
    last = service.last
    dest_id = last
    for _ in range(2):
        dest_id = following(tables, service, dest_id)
        while dest_id >= 0:
            dest = dest_at(tables, dest_id)
            if eligible(dest):
                service.last = dest_id
                return dest_id
            if dest_id == last:
                return -1
            dest_id = following(tables, service, dest_id)
        if last < 0:  # The whole list has been searched.
            return -1
    return -1
