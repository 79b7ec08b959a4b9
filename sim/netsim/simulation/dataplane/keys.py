"""Keys that name entities: 62-bit integers made by folding names and numbers, never by order of insertion.

A message's key is folded from its request's, a request's from its workload's name and its number; so a key is
the same whatever else happens in the run, and any machinery makes the same ones. Two equal keys among events of one picosecond and phase
are as likely as a collision of two random 62-bit numbers.
"""

from __future__ import annotations

import hashlib

import numpy as np

from netsim.core.jit.compiled import entry_point, wraps_at_64_bits
from netsim.core.jit.splitmix import mix64

#: A number that names who acts.
Key = int


class Phase:
    """What comes first among events of the same picosecond; after it their keys decide, never the order in which they were put in."""

    CONTROL, FINISH, TIMEOUT, ARRIVAL = range(4)


class Tag:
    """What is folded into a key to tell its children apart."""

    (
        VISIT,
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
        HELLO,
        HELLO_ANSWER,
        REQUEST,
        ANSWER,
        WAIT,
        CALL,
        UNIT,
        ACK,
        LATE_ACK,
        DRAW,
        WORKER,
        SPARE,
        DATAGRAM,
        RESET,
        LOSS,
        MESSAGE,
        ABORT,
        LOOKUP,
        PACE,
        DAEMON,
        FIN,
    ) = range(1, 34)


def name_key(name: str) -> int:
    """The key of a name."""
    return int.from_bytes(hashlib.blake2b(name.encode(), digest_size=8).digest(), "little") >> 2


@entry_point
@wraps_at_64_bits
def fold(key: int, tag: int, number: int) -> int:
    """The key of a child: ``tag`` says of which kind, ``number`` which one (may be negative, below 2**40)."""
    child = np.uint64(tag + (number << 8)) * np.uint64(0x9E3779B97F4A7C15)
    return np.int64(mix64(np.uint64(key) + child + np.uint64(0x632BE59BD9B4E019)) >> np.uint64(2))  # type: ignore[return-value]
