"""What the steps of an answer do with the results of their searches."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from netsim.analysis.answer import curve, max_load
from netsim.analysis.answer.possible_problems import ALL_ROW_CURES
from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import StepFigure
from netsim.analysis.capacity.bisection import SearchResult
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.needs import Need
from netsim.analysis.experiment.run_length import RunLength
from netsim.core.stats.intervals import Estimate
from netsim.results.schema.summary import Summary
from tests.analysis.experiment.fake_runner import BASE, FakeRunner, make_evidence
from tests.results.made_up import S, make_model, make_run


def make_max_load(factor: float, *loads: float, events: float = 1, **fields: Any) -> MaxLoad:
    """Return a max load with runs at the current load and at `loads`, which have 20 req/s."""
    peak = replace(BASE, length=RunLength(9 * S, S / 1000, 0, events / S, make_run()))
    evidence = {x: make_evidence(peak.at_load(x), 1, 0.5) for x in (1.0, *loads)}
    bracket = SearchResult("found", 1.0, None, None)
    return MaxLoad(
        Estimate(factor, 0.9 * factor, 1.1 * factor), bracket, [peak], evidence, **fields
    )


def test_curve_gets_short_runs_at_the_fractions_of_the_max_load_that_it_lacks() -> None:
    """Of 5, 8 and 2.5, only 8 is within a quarter of a load that was tested."""
    runner = FakeRunner(lambda _: 0)

    curve.fill_curve(runner, make_max_load(10, 9.9))

    assert [(x.load_factor, x.length.duration_ps) for x in runner.asked] == [
        (5, pytest.approx(1.5 * S)),
        (2.5, pytest.approx(1.5 * S)),
    ]


def test_max_load_needs_requests_whose_rate_can_grow() -> None:
    def is_needed(workload: str | None, keys: str) -> bool:
        model = make_model(load=f"{{users: {{from: outside, to: 'web:80', {keys}}}}}")
        answer = Answer(None, Experiment(model.scenario), None, summary=Summary(workload=workload))
        return max_load.MAX_LOAD.is_needed(answer)

    assert is_needed("users", "rate: 9/s")
    assert not is_needed(None, "rate: 9/s")
    assert not is_needed("users", "users: 5")


def test_further_cures_come_after_the_whole_run_of_a_row_with_failures() -> None:
    answer = Answer(None, BASE, None)

    priority = StepFigure(ALL_ROW_CURES, answer, lambda step: None).get_priority()

    assert (priority.need, priority.stake) == (Need.PRECISION, 0)
