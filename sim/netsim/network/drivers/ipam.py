"""In which order the addresses of a network are given out, and given again (libnetwork's ipam and its bitmap)."""

from __future__ import annotations

from collections.abc import Iterable
from functools import lru_cache
from ipaddress import IPv4Network
from socket import inet_aton, inet_ntoa


@lru_cache(maxsize=1 << 16)
def int_to_address(number: int) -> str:
    """An address as text; ten times as fast as ipaddress, for 20,000 containers. Bridges of all nodes give the same ones."""
    return inet_ntoa(number.to_bytes(4, "big"))


@lru_cache(maxsize=1 << 16)
def address_to_int(address: str) -> int:
    """What `int_to_address` is given."""
    return int.from_bytes(inet_aton(address), "big")


def usable_address_range(subnet: IPv4Network) -> tuple[int, int]:
    """The first and the last address that somebody may have, as numbers: both of a /31 (RFC 3021), else all but the first and the last
    one. The gateway's is the first."""
    ends = 0 if subnet.prefixlen == 31 else 1
    return int(subnet.network_address) + ends, int(subnet.broadcast_address) - ends


@lru_cache(maxsize=256)
def _cached_address_range(subnet: str) -> tuple[int, int]:
    return usable_address_range(IPv4Network(subnet))


def usable_address_count(subnet: str) -> int:
    """How many addresses somebody may have, with the gateway's."""
    first, last = _cached_address_range(subnet)
    return max(0, last - first + 1)


class AddressPool:
    """The addresses of one subnet as numbers, without those of the network and of its broadcast.

    Of a network of the swarm they are given serially: the first free one behind the last that was given, and from the
    beginning again when the end is reached, so that what was given back comes again last (``AllocSerialPrefix``, which
    swarmkit asks for, and ``getAvailableFromCurrent`` in libnetwork's bitmap). On a node (``serial`` False) the lowest
    free one is given. Both are what a real Docker 20.10.24 did (``tests/data/swarm/addresses.jsonl``).
    """

    __slots__ = ("first", "last", "free_count", "next", "serial", "taken")

    def __init__(self, subnet: str, taken: Iterable[int] = (), serial: bool = True) -> None:
        """``taken``: addresses that are kept free for somebody who asks for them."""
        self.first, self.last = _cached_address_range(subnet)
        self.next = self.first
        self.serial = serial
        self.taken = set(taken)
        self.free_count = (
            self.last
            - self.first
            + 1
            - sum(self.first <= number <= self.last for number in self.taken)
        )

    def copy(self) -> AddressPool:
        """One that goes on from here by itself."""
        pool: AddressPool = object.__new__(AddressPool)
        pool.first, pool.last, pool.next = self.first, self.last, self.next
        pool.serial, pool.taken, pool.free_count = self.serial, set(self.taken), self.free_count
        return pool

    @property
    def is_full(self) -> bool:
        """Whether no address is left."""
        return not self.free_count

    def allocate(self) -> int | None:
        """The next address; None while all are taken."""
        if not self.free_count:
            return None
        offset = self._free(self.next)
        if offset > self.last:
            offset = self._free(self.first)
        self.taken.add(offset)
        self.free_count -= 1
        self.next = offset + 1
        return offset

    def allocate_many(self, count: int) -> list[int]:
        """What `take` gives so many times; fewer if all are taken then."""
        row = range(self.next, self.next + count)
        if row.stop > self.last + 1 or not self.taken.isdisjoint(row):
            return [number for _ in range(count) if (number := self.allocate()) is not None]
        self.taken.update(row)
        self.free_count -= count
        self.next = row.stop
        return list(row)

    def _free(self, number: int) -> int:
        """The first free one from here on, perhaps behind the last one."""
        while number in self.taken:
            number += 1
        return number

    def release(self, number: int) -> None:
        """An address is given back. Raises ``KeyError`` if nobody has it."""
        self.taken.remove(number)
        self.free_count += 1
        if not self.serial:
            self.next = min(self.next, number)
