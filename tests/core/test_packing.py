"""Values come back from the cache of runs with their types."""

from __future__ import annotations

from collections import Counter, defaultdict

import numpy as np

from netsim.core.packing import pack, unpack
from netsim.core.prices import Price
from netsim.core.stats.intervals import Estimate
from netsim.results.schema.outcome import Outcome
from tests.results.made_up import make_cause


def test_value_keeps_its_type_and_content() -> None:
    values = [(2, "a"), Price(0.3, "EUR"), Estimate(2, 1, 4), Outcome.UNFINISHED, make_cause("cpu")]

    restored = unpack(pack(values))

    assert [(type(x), x) for x in restored] == [(type(x), x) for x in values]


def test_counts_keep_their_numbers() -> None:
    table = np.arange(6, dtype=np.int32).reshape(2, 3)

    array, *others = unpack(pack([table, np.int64(7), defaultdict(int, a=2), Counter(b=3)]))

    assert (array.dtype, array.tolist()) == (np.int32, [[0, 1, 2], [3, 4, 5]])
    assert others == [7, {"a": 2}, {"b": 3}]
