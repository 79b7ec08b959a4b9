"""Limits on a transmitter other than its line rate, and the timing of packet trains.

Burst credit is a single-rate token bucket (RFC 2697, section 3.2). Bytes are sent at line rate
while credit is left, and credit refills at the baseline rate. It is counted in millionths of a
byte, so that one microsecond of any baseline is an integer.

A switch port with a shared buffer accepts a frame while its queue is shorter than `alpha` times the
free memory (Choudhury and Hahne, Dynamic Queue Length Thresholds for Shared-Memory Packet Switches,
1998). Each of N busy ports then holds `alpha / (1 + N alpha)` of the buffer.
"""

from __future__ import annotations

from netsim.core.time_units import PS_PER_US

MILLION = 10**6
THOUSAND = 1000
MAX_QUEUE_DRAIN_TIME_NS = 10**7  # 10 ms, so that the product with any rate fits in 64 bits.


def refill_burst_credit(
    credit: int, since_ps: int, now_ps: int, baseline_bytes_per_s: int, max_credit: int
) -> tuple[int, int]:
    """Refill a token bucket for the whole microseconds between two times.

    Args:
        credit: The credit at `since_ps`, in millionths of a byte.
        since_ps: The time of the last refill.
        now_ps: The current time.
        baseline_bytes_per_s: The refill rate.
        max_credit: The size of the bucket, in millionths of a byte.

    Returns:
        The new credit, and the time up to which it has been refilled.
    """
    elapsed_us = max(0, now_ps - since_ps) // PS_PER_US
    missing = max(0, max_credit - credit)
    # Count only the microseconds that fill the bucket, so that the product fits in 64 bits.
    return credit + min(
        missing, min(elapsed_us, missing // baseline_bytes_per_s + 1) * baseline_bytes_per_s
    ), since_ps + elapsed_us * PS_PER_US


def spend_burst_credit(
    credit: int, since_ps: int, wire_bytes: int, baseline_bytes_per_s: int
) -> tuple[int, int, int]:
    """Take the tokens for sending `wire_bytes` from a token bucket, waiting for any it lacks.

    `credit` is the bucket's level at `since_ps`, in millionths of a byte. It refills at
    `baseline_bytes_per_s`.

    Returns:
        The remaining credit, the time up to which it has been refilled, and the wait in ps.
    """
    missing = wire_bytes * MILLION - credit
    wait_us = -(-missing // baseline_bytes_per_s) if missing > 0 else 0
    return (
        credit + wait_us * baseline_bytes_per_s - wire_bytes * MILLION,
        since_ps + wait_us * PS_PER_US,
        wait_us * PS_PER_US,
    )


def count_packets_fitting_in_queue(
    free_bytes: int, packet_bytes: int, packets: int, spread_ps: int, rate_bps: int
) -> int:
    """Return how many packets of a burst fit in a queue that drains while the burst arrives.

    Args:
        free_bytes: The free space in the queue when the burst starts.
        packet_bytes: The size of each packet.
        packets: The number of packets in the burst.
        spread_ps: The time over which the burst arrives.
        rate_bps: The rate at which the queue drains, in bit/s.
    """
    drained_bytes = rate_bps // 8 * min(spread_ps // THOUSAND, MAX_QUEUE_DRAIN_TIME_NS) // 10**9
    return max(0, min(packets, (free_bytes + drained_bytes) // packet_bytes))


def compute_first_packet_transmit_ps(service_ps: int, wire_bytes: int, packet_bytes: int) -> int:
    """Return the time to transmit the first packet of a burst.

    The whole burst has `wire_bytes` and takes `service_ps`. Its first packet has `packet_bytes`.
    """
    return max(1, service_ps * packet_bytes // wire_bytes)


def compute_last_packet_transmit_ps(service_ps: int, first_ps: int, packets: int) -> int:
    """Return the time to transmit the last packet of a burst of `packets` packets.

    The whole burst takes `service_ps`. Each earlier packet takes `first_ps`, and the last one takes
    the remainder.
    """
    return max(1, service_ps - (packets - 1) * first_ps)


def can_shared_buffer_admit(
    queue_bytes: int, wire_bytes: int, used_bytes: int, memory_bytes: int, alpha_thousandths: int
) -> bool:
    """Return whether a switch port can add a frame to the buffer that all ports share.

    The frame must fit, and the port's queue must be shorter than alpha times the free memory.

    Args:
        queue_bytes: The data that this port has queued.
        wire_bytes: The size of the frame.
        used_bytes: The data that all ports together have queued.
        memory_bytes: The size of the shared buffer.
        alpha_thousandths: The factor alpha, multiplied by 1000.
    """
    free = memory_bytes - used_bytes
    return wire_bytes <= free and queue_bytes * THOUSAND < alpha_thousandths * free
