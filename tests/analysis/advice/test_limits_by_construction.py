"""Capacity and its cause, as a run tells them, against swarms in which arithmetic knows both."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest

import netsim
from tests.analysis.advice.limit_case import LimitCase
from tests.analysis.advice.limits_by_construction import calm, troubled

#: How far the factor may be off, and the share of cases that have to be right.
WITHIN, RIGHT = 0.10, 0.95
#: One case of each kind that is quick to run.
SAMPLE = (
    "web-alone",
    "limit-of-api",
    "gunicorn-waits-for-a-partner",
    "jmeter-with-ten-connections",
    "proxy-without-workers",
    "three-tasks-on-two-nodes",
    "workers-overloaded",
    "web-nearly-idle-crash",
)


def wrong(case: LimitCase, folder: Path) -> str | None:
    """What the answer says where it is not what arithmetic says; None if it is."""
    capacity = netsim.run(case.load(folder), advice="quick").data["answer"]["capacity"]
    factor, cause = capacity["factor"]["value"], capacity["cause"] or {}
    close = abs(factor - case.factor) <= WITHIN * case.factor
    if (
        close
        and cause.get("code") == case.code
        and case.where in f"{cause['where']} {cause['text']}"
    ):
        return None
    got = f"{factor:.3g} by {cause.get('code')} of {cause.get('where')}"
    return f"{case.name}: expected {case.factor:.3g} by {case.code} of {case.where} ({case.arithmetic}), got {got}"


@pytest.mark.parametrize("name", SAMPLE)
def test_capacity_and_cause_of_a_few(name: str, tmp_path: Path) -> None:
    case = next(case for case in (*calm(), *troubled()) if case.name == name)
    assert wrong(case, tmp_path) is None


@pytest.mark.slow
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("cases", [calm, troubled])
def test_capacity_and_cause_of_nearly_all(
    cases: Callable[[], tuple[LimitCase, ...]], tmp_path: Path
) -> None:
    """A fault in the middle of a run changes nothing of what fits in normal times."""
    found = [wrong(case, tmp_path) for case in cases()]
    failures = [text for text in found if text is not None]
    assert len(failures) <= (1 - RIGHT) * len(found), "\n".join(failures)
