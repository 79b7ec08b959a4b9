"""The range of the max load over the assumed inputs, for swarms whose max load is a formula."""

from __future__ import annotations

from collections.abc import Callable
from unittest import mock

import pytest

from netsim.analysis.capacity import assumption_ranges
from netsim.analysis.capacity.bisection import SearchResult
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.run_length import RunLength
from netsim.core.stats.intervals import Estimate
from netsim.network.model.entities import Model
from netsim.scenario.schema.root import Scenario
from tests.analysis.capacity.trials import make_web
from tests.analysis.experiment.fake_runner import FakeRunner, make_evidence
from tests.results.made_up import S, make_run

GUESSED_CPU = "services.web.work.cpu: {value: 5ms, range: [2ms, 10ms]}"
GUESSED_WORKERS = "services.web.work.workers: {value: 400, range: [80, 600]}"
Ends = tuple[float, float]


def estimate(
    model: Model, max_load: Callable[[Scenario], float], error: float = 0.1
) -> tuple[Ends | None, dict[str, Ends]]:
    """Return the range in req/s, and the effect of each key. A trial that passes is exact."""
    peak = Experiment(model.scenario, length=RunLength(S, S / 1000, 0, 1 / S, make_run()))
    factor = max_load(model.scenario)
    interval = Estimate(factor, (1 - error) * factor, (1 + error) * factor)
    bracket = SearchResult("found", 1.0, None, None)
    found = MaxLoad(interval, bracket, [peak], {1.0: make_evidence(peak, 1, 0.5)})
    runner = FakeRunner(lambda each: each.load_factor / max_load(each.system))
    with mock.patch.multiple(
        assumption_ranges,
        predict_capacity=lambda each: max_load(each.experiment.system),
        get_trial=lambda _: None,
    ):
        ends, effects = assumption_ranges.estimate_capacity_range(runner, found, 200)
    return ends and (ends.low, ends.high), {str(x.path[3]): effects[x] for x in effects}


def make_guessed(*entries: str) -> Model:
    """Return four CPUs, which serve 800 req/s of 5 ms, or four times the load."""
    return make_web(
        "replicas: 2, work: {cpu: 5ms, workers: 400}", assumed=f"{{{', '.join(entries)}}}"
    )


def fill_cpus(scenario: Scenario) -> float:
    return 4 * S / scenario.services["web"].work.cpu.mean / 200


def test_trials_correct_the_utilization_law_at_each_end() -> None:
    """Something else limits the load to 1,600 req/s, where the CPUs would serve 2,000."""
    ends, effects = estimate(make_guessed(GUESSED_CPU), lambda x: min(8, fill_cpus(x)))

    assert ends == pytest.approx((400, 1600))
    assert effects == {"cpu": pytest.approx((1600, 400))}


def test_input_that_no_law_covers_is_simulated_and_the_strongest_comes_first() -> None:
    """Each worker serves 2 req/s, so 80 are a limit. The CPU time then no longer matters."""

    def max_load(scenario: Scenario) -> float:
        return min(fill_cpus(scenario), scenario.services["web"].work.workers / 100)

    ends, effects = estimate(make_guessed(GUESSED_CPU, GUESSED_WORKERS), max_load)

    assert ends == pytest.approx((160, 1200))
    assert list(effects.items()) == [
        ("workers", pytest.approx((160, 800))),
        ("cpu", pytest.approx((800, 400))),
    ]


def test_three_failed_trials_leave_the_last_load_as_the_end_of_the_range() -> None:
    """The law predicts 400 req/s. The trials have 70% of that, and then half as much twice."""
    ends, _ = estimate(
        make_guessed(GUESSED_CPU), lambda x: fill_cpus(x) if fill_cpus(x) > 3 else 0.01
    )

    assert ends == pytest.approx((0.7 * 400 / 4, 2000), rel=0.05)  # The kernel needs CPUs too.


@pytest.mark.parametrize(
    ("error", "expected"), [(0.01, (4000 / 5.5, 4000 / 4.8)), (0.2, (640, 960))]
)
def test_minor_input_gives_a_range_that_is_no_narrower_than_the_interval(
    error: float, expected: Ends
) -> None:
    model = make_guessed("services.web.work.cpu: {value: 5ms, range: [4.8ms, 5.5ms]}")

    assert estimate(model, fill_cpus, error) == (pytest.approx(expected), {})


def test_assumed_value_without_a_range_gives_no_range() -> None:
    fixed = "services.web.work.cpu: {value: 5ms}"

    assert estimate(make_guessed(fixed), fill_cpus) == (None, {})
    assert (
        assumption_ranges.count_range_calculations(make_guessed(fixed, GUESSED_WORKERS).scenario)
        == 2
    )


@pytest.mark.parametrize(("factor", "expected"), [(3, (360, 1800)), (2, None)])
def test_race_to_close_gives_a_range_if_winning_it_would_use_up_the_ports(
    factor: float, expected: Ends | None
) -> None:
    """The 28,232 ports of a caller that always closes first last for 470 req/s."""
    model = make_web("calls: [{to: api, connection: new, closes_first: 0.5}]", "api: {}")
    by_share = {0: 9, 0.5: factor, 1: 1.8}

    ends, _ = estimate(model, lambda x: by_share[x.services["web"].calls[0].closes_first])

    assert ends == (expected and pytest.approx(expected))


def test_only_the_best_case_keeps_the_connections_of_calls() -> None:
    model = make_web(
        "work: {cpu: 5ms}, calls: [{to: api, connection: new}, {to: api, connection: {pool: 7}}]",
        "api: {}",
        assumed=f"{{{GUESSED_CPU}}}",
    )
    pools = {}

    def max_load(scenario: Scenario) -> float:
        web = scenario.services["web"]
        pools[1000 * web.work.cpu.mean // S] = [each.connection.pool for each in web.calls]
        return fill_cpus(scenario)

    estimate(model, max_load)

    assert pools == {2: [1000, 7], 5: [None, 7], 10: [None, 7]}


def test_inputs_are_listed_by_kind_unless_the_user_gave_them() -> None:
    scenario = make_web(
        "work: {cpu: 5ms}",
        assumed=f"{{{GUESSED_CPU}, nodes.node.role: {{value: manager}}, "
        "nodes.node.count: {value: 2}, load.users.rate: {value: 200/s}}",
    ).scenario
    given = [each._replace(is_given=each.is_cpu_time) for each in scenario.assumptions]

    with mock.patch.object(Scenario, "assumptions", given):
        inputs = assumption_ranges.list_assumed_inputs(scenario, {})

    assert [(each.kind, each.name, each.value) for each in inputs] == [
        ("node_count", "node", "2"),
        ("roles", "node", "2"),
        ("load", "users", "200/s"),
    ]
