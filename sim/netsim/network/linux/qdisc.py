"""Fair queueing (fq_codel) in a host's transmit queue.

Flows with a backlog are served round robin, one skb each. Because TCP small queues limit each flow
to a few skbs, this is close to FIFO order. The difference is a flow with an empty queue: it goes
ahead of all others (`fq_codel_dequeue` serves new flows first), behind only what is already in the
NIC's ring. The constants are in `data/qdisc.yaml`.
"""

from __future__ import annotations

from functools import cache

from netsim.core.data_files import extract_data_table_values, load_data_table

#: The qdiscs that queue each flow separately.
FAIR_QDISCS = ("fq_codel",)


@cache
def _load_constants() -> dict[str, int]:
    constants: dict[str, int] = extract_data_table_values(load_data_table("qdisc.yaml"))
    return constants


def count_flow_queues(qdisc: str) -> int:
    """Return the number of per-flow queues of a qdisc, or 0 for FIFO."""
    return _load_constants()[f"{qdisc}_queues"] if qdisc in FAIR_QDISCS else 0


def get_queue_limit_skbs(qdisc: str) -> int:
    """Return how many packet buffers (skbs) a qdisc and the NIC behind it hold together."""
    return _load_constants()[f"{qdisc}_limit_skbs"] + get_nic_ring_backlog_skbs()


def get_queue_limit_bytes(qdisc: str) -> int | None:
    """Return the memory limit of a qdisc, or None if it has none."""
    return _load_constants().get(f"{qdisc}_limit_bytes")


def get_nic_ring_backlog_skbs() -> int:
    """Return how many packet buffers (skbs) wait in the transmit ring of a congested NIC."""
    return _load_constants()["nic_ring_skbs"]


def select_flow_queue(flow_hash: int, queue_count: int) -> int:
    """Return the index of the fair-queueing queue that a flow's hash selects."""
    return (flow_hash >> 4) % queue_count
