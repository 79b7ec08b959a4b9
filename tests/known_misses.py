"""Expected failures that hide nothing."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

import pytest


@contextmanager
def known_miss(reason: str, *, error: float, at_most: float) -> Iterator[None]:
    """Expect the assertion in the block to fail, by no more than it does today.

    The test fails if the error has grown, if the assertion holds, or on any other exception.

    Args:
        reason: What is wrong.
        error: How far off the result is.
        at_most: Today's error, rounded up.
    """
    assert abs(error) <= at_most, f"a known miss has grown to {error}: {reason}"
    try:
        yield
    except AssertionError:
        pytest.xfail(reason)
    pytest.fail(f"a known miss is gone, so assert the right value: {reason}")
