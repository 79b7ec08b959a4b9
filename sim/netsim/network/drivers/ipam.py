"""IP address allocation, in the same order as libnetwork's IPAM."""

from __future__ import annotations

import copy
from collections.abc import Iterable
from functools import lru_cache
from ipaddress import IPv4Network
from itertools import pairwise
from socket import inet_aton, inet_ntoa


@lru_cache(maxsize=1 << 16)
def int_to_address(address: int) -> str:
    """Format an integer as a dotted IPv4 address, 10x faster than `ipaddress`."""
    return inet_ntoa(address.to_bytes(4, "big"))


@lru_cache(maxsize=1 << 16)
def address_to_int(address: str) -> int:
    """Convert a dotted IPv4 address to an integer."""
    return int.from_bytes(inet_aton(address), "big")


def usable_address_range(subnet: IPv4Network) -> tuple[int, int]:
    """Return a subnet's first and last host address as integers. The gateway gets the first.

    The network and broadcast addresses are excluded, except in a /31 (RFC 3021).
    """
    reserved = 0 if subnet.prefixlen == 31 else 1
    return int(subnet.network_address) + reserved, int(subnet.broadcast_address) - reserved


@lru_cache(maxsize=256)
def _cached_address_range(subnet: str) -> tuple[int, int]:
    return usable_address_range(IPv4Network(subnet))


def list_assignable_ranges(
    subnets: Iterable[str], ip_ranges: Iterable[str]
) -> list[tuple[int, int]]:
    """Return the first and last address that Docker assigns in each subnet, within its IP range."""
    parts = list(map(IPv4Network, ip_ranges))
    ranges = []
    for subnet in subnets:
        first, last = _cached_address_range(subnet)
        for part in parts:
            if part.subnet_of(IPv4Network(subnet)):
                first = max(first, int(part.network_address))
                last = min(last, int(part.broadcast_address))
        ranges.append((first, last))
    return ranges


class AddressPool:
    """An allocator for the host addresses of one network, represented as integers.

    Swarm networks allocate serially: the search starts after the last allocated address and wraps
    around, so a released address is reused last (`AllocSerialPrefix` and `getAvailableFromCurrent`
    in libnetwork). Node-local networks allocate the lowest free address. Both match recordings of
    Docker 20.10.24 (`tests/data/swarm/addresses.jsonl`).

    Attributes:
        first: The lowest host address.
        last: The highest host address.
        size: The number of host addresses.
        free_count: The number of addresses that are not allocated.
    """

    def __init__(
        self, ranges: Iterable[tuple[int, int]], taken: Iterable[int] = (), *, serial: bool = True
    ) -> None:
        """Create an allocator that fills some ranges of addresses in ascending order.

        Args:
            ranges: The first and last address of each.
            taken: Addresses that are reserved from the start.
            serial: Allocate serially instead of taking the lowest free address.
        """
        ordered = sorted(ranges)
        self.first = ordered[0][0]
        self.last = ordered[-1][1]
        self.size = sum(last - first + 1 for first, last in ordered)
        self._gap_ends = {a[1] + 1: b[0] for a, b in pairwise(ordered) if a[1] + 1 < b[0]}
        self.next_candidate = self.first
        self.serial = serial
        self.taken = set(taken)
        self._ranges = ordered
        self.free_count = self.size - sum(map(self._is_assignable, self.taken))

    def _is_assignable(self, address: int) -> bool:
        return any(first <= address <= last for first, last in self._ranges)

    def copy(self) -> AddressPool:
        """Return an independent pool with the same state."""
        pool = copy.copy(self)
        pool.taken = set(self.taken)
        return pool

    @property
    def is_full(self) -> bool:
        """Whether every address is allocated."""
        return not self.free_count

    def allocate(self) -> int | None:
        """Allocate and return the next address, or return None if the pool is full."""
        if not self.free_count:
            return None
        address = self._find_next_free_address(self.next_candidate)
        if address > self.last:
            address = self._find_next_free_address(self.first)
        self.taken.add(address)
        self.free_count -= 1
        self.next_candidate = address + 1
        return address

    def allocate_many(self, count: int) -> list[int]:
        """Allocate `count` addresses in the order of `allocate`, or fewer if the pool runs out."""
        block = range(self.next_candidate, self.next_candidate + count)
        if self._gap_ends or block.stop > self.last + 1 or not self.taken.isdisjoint(block):
            return [address for _ in range(count) if (address := self.allocate()) is not None]
        self.taken.update(block)
        self.free_count -= count
        self.next_candidate = block.stop
        return list(block)

    def _find_next_free_address(self, address: int) -> int:
        """Return the lowest unallocated address that is greater than or equal to `address`.

        The result can lie beyond the end of the subnet.
        """
        while address in self.taken or address in self._gap_ends:
            address = self._gap_ends.get(address, address + 1)
        return address

    def release(self, address: int) -> None:
        """Return an address to the pool.

        Raises:
            KeyError: The address is not allocated.
        """
        self.taken.remove(address)
        if not self._is_assignable(address):  # A static address can lie outside an IP range.
            return
        self.free_count += 1
        if not self.serial:
            self.next_candidate = min(self.next_candidate, address)
