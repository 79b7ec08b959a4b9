"""Fair queueing (fq_codel) in a host's transmit queue.

Flows with a backlog are served round robin, one skb each. Because TCP small queues limit each flow
to a few skbs, this is close to FIFO order. The difference is a flow with an empty queue: it goes
ahead of all others (`fq_codel_dequeue` serves new flows first), behind only what is already in the
NIC's ring. The constants are in `data/qdisc.yaml`.
"""

from __future__ import annotations

from functools import cache

from netsim.core.data_files import extract_values, load_data_table

#: The qdiscs that queue each flow separately.
FAIR = ("fq_codel",)


@cache
def _constants() -> dict[str, int]:
    known: dict[str, int] = extract_values(load_data_table("qdisc.yaml"))
    return known


def queues(qdisc: str) -> int:
    """Return the number of per-flow queues of a qdisc, or 0 for FIFO."""
    return _constants()[f"{qdisc}_queues"] if qdisc in FAIR else 0


def card_units() -> int:
    """Return the number of skbs that are already in the NIC's ring when there is a backlog."""
    return _constants()["card_units"]


def queue_of(flow: int, count: int) -> int:
    """Return the queue for a 31-bit flow hash, given the number of queues."""
    return (flow >> 4) % count
