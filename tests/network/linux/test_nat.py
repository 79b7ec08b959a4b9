"""The search for a free source port (nf_nat_l4proto_unique_tuple in the kernel)."""

from __future__ import annotations

from collections.abc import Callable
from itertools import count

import pytest

from netsim.network.linux import nat

ORIGINAL_PORT = 40_000
#: The random start of each round is replaced by a multiple of this, to distinguish the rounds.
ROUND_SPACING = 1000
FIRST_PORT = 1024
#: The kernel tries 128 ports, then half as many in each round until a round of 8 has failed.
ROUND_LENGTHS = (128, 64, 32, 16, 8)

PortSearch = Callable[[int | None], tuple[int, list[int]]]


@pytest.fixture
def search(monkeypatch: pytest.MonkeyPatch) -> PortSearch:
    """Return a function that searches a range with at most one free port.

    It returns the chosen port and all ports that were tried after the original one.
    """

    def run_search(free_port: int | None) -> tuple[int, list[int]]:
        tried: list[int] = []
        starts = count(0, ROUND_SPACING << 8)

        def look_up(tables: None, namespace: int, port: int) -> int:
            tried.append(port)
            return -1 if port == free_port else 0

        monkeypatch.setattr(nat, "find_flow_by_nat_tuple", look_up)
        monkeypatch.setattr(nat, "draw_random", lambda tables, key: next(starts))
        return nat.choose_nat_port(None, 0, ORIGINAL_PORT, 0), tried[1:]

    return run_search


def test_free_original_port_is_kept(search: PortSearch) -> None:
    assert search(ORIGINAL_PORT) == (ORIGINAL_PORT, [])


def test_full_range_is_searched_in_shrinking_rounds_and_fails(search: PortSearch) -> None:
    port, tried = search(None)
    assert port == 0
    assert tried == [
        FIRST_PORT + round_index * ROUND_SPACING + offset
        for round_index, length in enumerate(ROUND_LENGTHS)
        for offset in range(length)
    ]


@pytest.mark.parametrize(("offset", "is_found"), [(127, True), (128, False)])
def test_first_round_covers_128_ports(search: PortSearch, offset: int, *, is_found: bool) -> None:
    port, _ = search(FIRST_PORT + offset)
    assert port == (FIRST_PORT + offset if is_found else 0)
