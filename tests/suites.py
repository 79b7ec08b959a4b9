"""Divides the tests between the default suite, `.ci/run` and `.ci/full`. See CONTRIBUTING.md."""

from __future__ import annotations

from collections.abc import Sequence

import pytest


def mark_suites(cases: Sequence[pytest.Function]) -> None:
    """Mark a test's slow cases outside its `sample` as `full`, and its `full` cases as `slow`."""
    if sample := cases[0].get_closest_marker("sample"):
        slow = [case for case in cases if case.get_closest_marker("slow")]
        chosen = _choose([case.callspec.id for case in slow], *sample.args, **sample.kwargs)
        for case in slow:
            if case.callspec.id not in chosen:
                case.add_marker("full")
    for case in cases:
        if case.get_closest_marker("full"):
            case.add_marker("slow")


def _choose(ids: Sequence[str], *named: str, every: int | None = None) -> set[str]:
    # Otherwise, a renamed case would silently leave the short CI.
    if unknown := [name for name in named if name not in ids]:
        raise ValueError(f"the sample names {unknown}, but the slow cases are {ids}")
    return {*named, *(ids[::every] if every else ())}
