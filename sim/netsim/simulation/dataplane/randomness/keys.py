"""Stable 62-bit keys that identify requests, packets and other simulated objects.

A key does not depend on the order in which objects are created. A request's key is derived from its
workload's name and its index, a message's key from its request's key, and so on. Keys seed random
draws and break ties between simultaneous events, so neither depends on what else happens in the
run. Collisions are as rare as for random 62-bit numbers.
"""

from __future__ import annotations

import hashlib
from functools import lru_cache

import numpy as np

from netsim.core.jit.compiled import entry_point, wraps_at_64_bits
from netsim.core.jit.splitmix import mix64


class SimultaneousEventPriority:
    """The priority classes that order events scheduled for the same picosecond.

    Lower values run first. Events of the same class are ordered by their hash keys.
    """

    CONTROL, FINISH, TIMEOUT, ARRIVAL = range(4)


class RandomKeyPurpose:
    """Tags for `derive_key` that say what a derived key identifies, such as a SYN or a retry.

    Changing these values changes the random draws, and therefore all simulation results.
    """

    (
        HOP,
        CORE,
        THROTTLE,
        ARRIVAL,
        USER,
        FLOW,
        ATTEMPT,
        TIMEOUT,
        RETRY,
        REFUSAL,
        SYN,
        SYN_ACK,
        CLIENT_HELLO,
        SERVER_HELLO,
        REQUEST,
        RESPONSE,
        WAIT,
        CALL,
        SKB,
        ACK,
        DELAYED_ACK,
        DRAW,
        WORKER,
        EXTRA_THREAD,
        DATAGRAM,
        RESET,
        LOSS,
        MESSAGE,
        ABORT,
        DNS_LOOKUP,
        PACE,
        DOCKERD,
        FIN,
        AWAITED_REQUEST,
    ) = range(1, 35)


@lru_cache(maxsize=1 << 16)  # Each run of a swarm hashes the same names.
def hash_name(name: str) -> int:
    """Hash a name to a 62-bit integer key that is the same in every process."""
    return int.from_bytes(hashlib.blake2b(name.encode(), digest_size=8).digest(), "little") >> 2


@entry_point
@wraps_at_64_bits
def derive_key(key: int, tag: int, number: int) -> int:
    """Derive a reproducible 62-bit key for an object from the key of the object that caused it.

    Args:
        key: The parent's key, such as the key of a request.
        tag: The `RandomKeyPurpose` of the new object, such as a retry.
        number: Distinguishes children of the same kind. It must be below 2**40.
    """
    child = np.uint64(tag + (number << 8)) * np.uint64(0x9E3779B97F4A7C15)
    return np.int64(mix64(np.uint64(key) + child + np.uint64(0x632BE59BD9B4E019)) >> np.uint64(2))  # type: ignore[return-value]
