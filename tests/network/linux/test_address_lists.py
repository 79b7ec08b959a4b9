"""Compares the DNS answers of an address list with those of a dictionary of weights."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from netsim.network.linux.conntrack import layout, names
from netsim.network.linux.conntrack.address_lists import LISTED, pack_entry
from netsim.network.linux.conntrack.destinations import change_destination
from netsim.network.linux.conntrack.table import FlowTable

pytestmark = pytest.mark.slow

ADD = layout.CHANGE_ADD_DESTINATION
REMOVE = layout.CHANGE_REMOVE_DESTINATION
KINDS = st.sampled_from((ADD, REMOVE, layout.CHANGE_SET_WEIGHT))
HIGHEST_ADDRESS = 2**32 - 1


@settings(max_examples=30)
@given(st.permutations(range(4)), st.lists(st.tuples(st.integers(0, 3), KINDS, st.integers(0, 2))))
def test_answer_has_the_backends_with_a_positive_weight(
    order: list[int], changes: list[tuple[int, int, int]]
) -> None:
    table = FlowTable(1)
    weights = dict.fromkeys(order, 1)
    entries = [pack_entry(HIGHEST_ADDRESS, number, LISTED) for number in order]
    list_id = table.add_address_list(table.build_address_list(entries))
    for number, kind, weight in changes:
        change_destination(table.tables, list_id, number, kind, weight)
        if kind == ADD:
            weights.setdefault(number, weight)
        elif kind == REMOVE:
            weights.pop(number, None)
        elif number in weights:
            weights[number] = weight

    count = names.count_dns_records(table.tables, list_id, 0)
    answer = [names.find_backend_of_nth_dns_record(table.tables, list_id, n) for n in range(count)]

    assert answer == [number for number in order if weights.get(number)]
