"""Which source port a translated connection gets (net/netfilter/nf_nat_core.c, nf_nat_l4proto_unique_tuple)."""

# mypy: disable-error-code="no-untyped-def,no-untyped-call,untyped-decorator"
from __future__ import annotations

from netsim.network.linux.conntrack.keys import draw, flow_of_tuple
from netsim.network.linux.conntrack.layout import CLOSED, RESET, flow_at
from netsim.network.linux.conntrack.timers import forget

#: Ports tried in the first round, and the size of the round after which it gives up.
MAX_ATTEMPTS, MIN_ATTEMPTS = 128, 16
#: Newer kernels try harder in a round's last attempts (NF_NAT_HARDER_THRESH).
HARDER = 32
LAST_PORT = 65_535


def evict(tables, flow_id, port):
    """Make room: a connection to the same address that is in TIME_WAIT or CLOSE goes if the new one's sequence number
    is ahead of its own. Initial numbers of different sources are unrelated (net/core/secure_seq.c): one time in two.
    Whether it went."""
    drawn, state = draw(tables, port), flow_at(tables, flow_id).state
    if (state != CLOSED and state != RESET) or drawn & 2:
        return False
    tables.evicted += 1
    forget(tables, flow_id)
    return True


def port_range(port):
    """The lowest and the highest port that a source port is translated into."""
    if port < 512:
        return 1, 511
    return (600, 1023) if port < 1024 else (1024, LAST_PORT)


def choose_port(tables, space, port, evicts):
    """The port of a new tuple; 0 if the search gave up (what it has then is dropped when it is confirmed).

    The original port, if it is free. Else a search from a random start, at most 128 ports; then half as many from
    another one, until rounds of fewer than 16 fail too. ``evicts``: in the last 32 of a round what is closing makes
    room (since Linux 6.5).
    """
    if flow_of_tuple(tables, space, port) < 0:
        return port
    low, high = port_range(port)
    size = high - low + 1
    attempts = min(size, MAX_ATTEMPTS)
    while True:
        start = draw(tables, port) >> 8
        for i in range(attempts):
            candidate = low + (start + i) % size
            flow_id = flow_of_tuple(tables, space, candidate)
            if flow_id < 0 or (
                evicts and attempts - i <= HARDER and evict(tables, flow_id, candidate)
            ):
                return candidate
        if attempts >= size or attempts < MIN_ATTEMPTS:
            return 0
        attempts //= 2
