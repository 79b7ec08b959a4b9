"""Tests that addresses are allocated in the same order as by a real Docker."""

from __future__ import annotations

import json
from collections import Counter
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from netsim.network.drivers.ipam import (
    AddressPool,
    address_to_int,
    int_to_address,
    list_assignable_ranges,
)

RECORDING_PATH = Path(__file__).parents[2] / "data" / "swarm" / "addresses.jsonl"
ROWS = [json.loads(line) for line in RECORDING_PATH.read_text().splitlines()][1:]


class AllocationReplay:
    """Replays the recorded allocations of one swarm network.

    A node's load balancer gets an address after the node's first task and releases it with the
    last.
    """

    def __init__(self) -> None:
        self.pool = AddressPool(
            list_assignable_ranges(["10.50.0.0/28"], ()), [address_to_int("10.50.0.1")]
        )
        self.tasks: Counter[str] = Counter()
        self.balancers: dict[str, int] = {}

    def allocate(self) -> str:
        address = self.pool.allocate()
        assert address is not None
        return int_to_address(address)

    def add_task(self, node: str) -> None:
        self.tasks[node] += 1
        if node not in self.balancers:
            self.balancers[node] = address_to_int(self.allocate())

    def remove_task(self, node: str, address: str) -> None:
        self.pool.release(address_to_int(address))
        self.tasks[node] -= 1
        if not self.tasks[node]:
            self.pool.release(self.balancers.pop(node))

    def readd_task(self, row: dict[str, str]) -> None:
        self.remove_task(row["of"], row["freed"])
        assert self.allocate() == row["taken"], row
        self.add_task(row["on"])

    def load_balancer_addresses(self) -> dict[str, str]:
        return {node: int_to_address(address) for node, address in self.balancers.items()}


def test_swarm_allocation_matches_the_recording() -> None:
    """The recording has 31 tasks, four wraparounds, a full subnet and a node failure."""
    swarm = AllocationReplay()
    recorded = {row["what"]: row for row in ROWS}
    assert swarm.allocate() == recorded["a deployed"]["vip"]["a"]
    first = recorded["a deployed"]["tasks"]
    assert [swarm.allocate() for _ in first] == [row[4] for row in first]
    for node in ("node3", "node1", "node2"):  # The recording does not show this order.
        swarm.add_task(node)
    assert swarm.load_balancer_addresses() == recorded["a deployed"]["balancers"]
    steps = [row for row in ROWS if row["what"] == "killed and replaced"]
    for row in steps[:9]:
        swarm.readd_task(row)
    assert swarm.allocate() == recorded["b deployed"]["vip"]["b"]
    new = [row for row in recorded["b deployed"]["tasks"] if row[0].startswith("b")]
    assert [swarm.allocate() for _ in new] == [row[4] for row in new]
    for row in new:
        swarm.add_task(row[1])
    assert swarm.load_balancer_addresses() == recorded["b deployed"]["balancers"]
    more = [
        row for row in recorded["b scaled to 6"]["tasks"] if row[0] in ("b.3", "b.4", "b.5", "b.6")
    ]
    assert [row[4] for row in more] == [swarm.allocate(), swarm.allocate(), swarm.allocate(), None]
    assert swarm.pool.allocate() is None
    for row in more[:3]:
        swarm.add_task(row[1])
    # Scaling a down to 1 frees an address, so b.6 can start.
    last = next(row for row in recorded["after a scaled to 1"]["tasks"] if row[0] == "b.6")
    swarm.remove_task("node1", "10.50.0.4")
    assert swarm.allocate() == last[4]
    swarm.add_task(last[1])
    swarm.remove_task("node2", "10.50.0.5")
    surviving = {row[4] for row in recorded["before crash"]["tasks"]}
    removed = [row for row in recorded["after a scaled to 1"]["tasks"] if row[4] not in surviving]
    for row in removed:
        swarm.remove_task(row[1], row[4])
    # The task on the failed node2 keeps its address while it is replaced.
    replaced = next(
        row for row in recorded["node2 is down"]["tasks"] if row[0] == "b.2" and row[3] == "running"
    )
    assert swarm.allocate() == replaced[4]
    swarm.add_task(replaced[1])
    for row in steps[9:16]:
        swarm.readd_task(row)
    assert swarm.load_balancer_addresses() == recorded["after a wrap"]["balancers"]
    swarm.remove_task("node2", "10.50.0.6")  # node2 returns and reports that the task has ended.
    assert swarm.load_balancer_addresses() == recorded["node2 is back"]["balancers"]
    for row in steps[16:]:
        swarm.readd_task(row)
    assert swarm.load_balancer_addresses() == recorded["after another wrap"]["balancers"]


def test_local_allocation_takes_the_lowest_free_address() -> None:
    row = next(row for row in ROWS if row["what"] == "on_a_node")
    pool = AddressPool(
        list_assignable_ranges(["10.60.0.0/28"], ()), [address_to_int("10.60.0.1")], serial=False
    )
    first = [pool.allocate() for _ in row["first"]]
    assert [int_to_address(address) for address in first if address] == row["first"]
    pool.release(address_to_int(row["first"][0]))
    assert pool.allocate() == address_to_int(row["after_x"])
    for address in row["first"]:
        pool.release(address_to_int(address))
    assert pool.allocate() == address_to_int(row["after_all"])


@pytest.mark.slow
@given(actions=st.lists(st.integers(0, 13), max_size=60), serial=st.booleans())
def test_allocation_matches_a_reference_list(actions: list[int], *, serial: bool) -> None:
    """An action below 10 allocates an address, and any other action releases one."""
    pool = AddressPool(list_assignable_ranges(["10.1.2.0/29"], ()), serial=serial)
    held = []
    last = address_to_int("10.1.2.0")
    every = list(range(address_to_int("10.1.2.1"), address_to_int("10.1.2.7")))
    for action in actions:
        if action < 10:
            free = [a for a in every if a not in held]
            behind = [a for a in free if a > last] if serial else []
            address = pool.allocate()
            assert address == (behind or free or [None])[0]
            if address is not None:
                held.append(address)
                last = address
        elif held:
            pool.release(held.pop(action % len(held)))


@pytest.mark.slow
@given(
    reserved=st.sets(st.integers(1, 14)),
    steps=st.lists(st.tuples(st.integers(0, 9), st.integers(0, 9))),
    serial=st.booleans(),
)
def test_allocate_many_equals_repeated_allocate(
    reserved: set[int], steps: list[tuple[int, int]], *, serial: bool
) -> None:
    taken = [address_to_int("10.50.0.0") + offset for offset in reserved]
    batch, single = (
        AddressPool(list_assignable_ranges(["10.50.0.0/28"], ()), taken, serial=serial)
        for _ in range(2)
    )
    for allocate_count, release_count in steps:
        expected = [single.allocate() for _ in range(allocate_count)]
        assert batch.allocate_many(allocate_count) == list(filter(None, expected))
        for address in sorted(single.taken)[::2][:release_count]:
            batch.release(address)
            single.release(address)
        assert batch.free_count == single.free_count
        assert batch.taken == single.taken
        assert batch.next_candidate == single.next_candidate
