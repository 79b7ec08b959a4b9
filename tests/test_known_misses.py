"""A known miss is expected only as it is today."""

from __future__ import annotations

import pytest

from tests.known_misses import known_miss


def miss(error: float, raised: type[Exception] | None) -> None:
    with known_miss("too high", error=error, at_most=0.2):
        if raised:
            raise raised


@pytest.mark.parametrize(
    ("error", "raised", "outcome"),
    [
        (0.2, AssertionError, pytest.xfail.Exception),
        (-0.3, AssertionError, AssertionError),
        (float("nan"), AssertionError, AssertionError),
        (0.2, KeyError, KeyError),
        (0.0, None, pytest.fail.Exception),
    ],
)
def test_only_a_failed_assertion_within_the_bound_is_expected(
    error: float, raised: type[Exception] | None, outcome: type[BaseException]
) -> None:
    with pytest.raises(outcome) as caught:
        miss(error, raised)

    assert caught.type is outcome
