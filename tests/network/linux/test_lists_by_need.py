"""A list whose destinations get rows when somebody gets to them chooses as one that has them all from the beginning."""

from __future__ import annotations

from hypothesis import example, given, settings
from hypothesis import strategies as st

from netsim.network.linux.conntrack import layout as y
from netsim.testing.flow_stepper import FlowStepper

STEPS = st.lists(
    st.one_of(
        st.tuples(st.just("choose"), st.integers(1, 6), st.just(0)),
        st.tuples(
            st.sampled_from([y.ADD, y.REMOVE, y.SET_WEIGHT]),
            st.integers(0, 1000),
            st.integers(0, 1),
        ),
    ),
    max_size=30,
)


def chosen(count: int, by_need: bool, steps: list[tuple[str | int, int, int]]) -> list[int]:
    """Who gets each new connection, by its number."""
    table, found = FlowStepper(1), []
    dests = count if by_need else [(k, 1) for k in range(count)]
    balancer = table.add_balancer(
        1, "rr", 0, 1, dests, reuse_mode=0, drops_reused_syn=False, expire_nodest=True
    )
    before = table.tables.free_count
    for now, (what, number, weight) in enumerate(steps, 1):
        if what == "choose":
            for _ in range(number):
                found.append(
                    table.choose_destination(
                        table.begin_connection(1, 1, 1, balancer, (1024, 60000), now), now
                    )
                )
        else:
            assert isinstance(what, int)
            table.schedule_change(balancer, number % count, what, weight, now)
    if by_need:  # rows that changes might have taken are given back
        table.expire_entries(len(steps) + 1, balancer)
        taken, row, numbers, after = (
            0,
            table.tables.first_free_id,
            memoryview(table.memory),
            y.TimedRecord.PLACES["next"],
        )
        while row >= 0:
            taken, row = taken + 1, numbers[row + after]
        assert table.tables.free_count == taken <= before + table.record_count
    return found


@settings(deadline=None, max_examples=100)
@given(st.integers(1, 12), STEPS)
@example(3, [("choose", 2, 0), (y.REMOVE, 1, 0), ("choose", 3, 0), (y.ADD, 1, 1), ("choose", 4, 0)])
@example(5, [(y.REMOVE, 2, 0), (y.REMOVE, 3, 0), ("choose", 6, 0), (y.ADD, 3, 1), ("choose", 6, 0)])
def test_it_chooses_the_same(count: int, steps: list[tuple[str | int, int, int]]) -> None:
    assert chosen(count, True, steps) == chosen(count, False, steps)
