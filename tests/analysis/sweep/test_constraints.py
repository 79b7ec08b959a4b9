"""Tests of the `where` conditions of a sweep."""

from __future__ import annotations

import pytest

from netsim.analysis.sweep.constraints import ConstraintError, SweepConstraint

POINT = {"services.web.replicas": "4", "services.web-2.replicas": "8", "load.users.rate": "400/s"}


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("services.web.replicas * 2 >= services.web-2.replicas", True),
        ("services.web.replicas > services.web-2.replicas", False),
        ("load.users.rate <= 100/s * services.web.replicas", True),
        ("not (services.web.replicas == 4) or load.users.rate < 1/s", False),
        ("3 < services.web.replicas < 5 and -1 < 0", True),
        ("3 < services.web.replicas < 4", False),
        ("services.web.replicas / 0 > 1", False),
    ],
)
def test_constraint_evaluates_arithmetic_with_units(text: str, *, expected: bool) -> None:
    assert SweepConstraint(text, POINT).is_satisfied_by(POINT) is expected


@pytest.mark.parametrize(
    ("text", "column"),
    [
        ("services.web.replicas > __import__('os')", 25),
        ("services.api.replicas > 3", 1),
        ("services.web.replicas >", 24),
        ("load.users.rate > 3parsecs", 19),
        ("services.web.replicas + 1", 1),
        ("services.web.replicas ** 2 > 1", 1),
    ],
)
def test_invalid_constraint_is_rejected_with_its_column(text: str, column: int) -> None:
    with pytest.raises(ConstraintError) as caught:
        SweepConstraint(text, POINT)

    assert caught.value.column == column


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("cache == 0 or web / cache <= 3", True),
        ("not (cache > 0 and web / cache > 3)", True),
        ("cache == 1 or web / cache <= 3", False),
    ],
)
def test_first_part_guards_a_division(text: str, *, expected: bool) -> None:
    point = {"web": "2", "cache": "0"}

    assert SweepConstraint(text, point).is_satisfied_by(point) is expected


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("swarm.engine > 29.9", True),  # As a number, 29.10 would be lower.
        ("swarm.engine == 29.10", True),
        ("swarm.engine < nodes.a.engine", True),  # Two paths also compare their patch releases.
        ("swarm.engine >= nodes.a.engine", False),
    ],
)
def test_versions_are_compared_part_by_part(text: str, *, expected: bool) -> None:
    point = {"swarm.engine": "29.10.2", "nodes.a.engine": "29.10.3"}

    assert SweepConstraint(text, point).is_satisfied_by(point) is expected
