"""What a transfer has in its own host's queues, as far as the card (TCP small queues).

When that is more than the limit, the next skb waits until some has left (tcp_small_queue_check in net/ipv4/tcp_output.c).
"""

from netsim.network.linux.congestion import steps
from netsim.simulation.dataplane.handlers.opcodes import Op
from netsim.simulation.dataplane.handlers.primitives import append, at, pop_front
from netsim.simulation.dataplane.keys import Phase, Tag, fold


def wait(run, transfer_id, until):
    """It is not time for the next skb."""
    transfer = run.transfers[transfer_id]
    if not transfer.waits:
        transfer.waits = 1
        transfer.waited += 1
        key = fold(transfer.key, Tag.PACE, transfer.waited)
        at(run, until, Phase.TIMEOUT, key, Op.PACE, transfer_id)


def unstick(run, transfer_id, when):
    """The sender need not wait for an skb to get to its card any more."""
    transfer = run.transfers[transfer_id]
    if transfer.stuck:
        transfer.stuck = 0
        wait(run, transfer_id, when)


def throttled(run, transfer_id, window, size, mss):
    """Whether so much is in the own host's queues that an skb of ``size`` bytes waits until some has left (TCP small
    queues). What is sent again may find twice as much there (tcp_xmit_retransmit_queue)."""
    transfer = run.transfers[transfer_id]
    while transfer.leaving.head >= 0 and run.queued[transfer.leaving.head].first <= run.now:
        transfer.queued -= pop_front(run, transfer.leaving).second
    limit = steps.compute_tsq_limit_bytes(window, size, mss, transfer.small) << (
        1 if transfer.lost.head >= 0 else 0
    )
    if transfer.queued <= limit:
        return False
    left, until, q = transfer.queued, run.now + 1, transfer.leaving.head
    while q >= 0:
        left -= run.queued[q].second
        until = max(until, run.queued[q].first)
        if left <= limit:
            wait(run, transfer_id, until)
            return True
        q = run.queued[q].next
    transfer.stuck = 1  # what has not got to the card yet has to leave, too
    return True


def leaves(run, skb_id, when):
    """An skb is in its sender's card's queue, and will have left by then."""
    skb = run.skbs[skb_id]
    transfer_id = skb.owner
    transfer = run.transfers[transfer_id]
    skb.split = 1
    append(run, transfer.leaving, when, skb.size)
    unstick(run, transfer_id, when)


def dropped_inside(run, skb_id):
    """An skb got no further than its sender's card."""
    skb = run.skbs[skb_id]
    transfer_id = skb.owner
    run.transfers[transfer_id].queued -= skb.size
    unstick(run, transfer_id, run.now + 1)
