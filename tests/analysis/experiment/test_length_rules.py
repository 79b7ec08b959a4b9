"""Each rule for the length of a run, on a made-up pilot of the scenario that needs it."""

from __future__ import annotations

import math
from functools import cache

import pytest

from netsim.analysis.experiment import run_length, short_runs
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.run_length import RunLength, estimate_sampling_ps
from netsim.core.messages import message
from netsim.network.build import build_model
from netsim.results.records.run_record import RunRecord
from netsim.results.thresholds.verdict import build_condition_verdict
from netsim.scenario.schema.root import Scenario
from netsim.simulation.runner.workload_size import estimate_workload_size
from tests.results import made_up
from tests.results.made_up import S, Sent, near


def make_scenario(users: str = "rate: 200/s", work: str = "cpu: 1ms", **sections: str) -> Scenario:
    """Return a scenario of 100 s without a warm-up."""
    defaults = {
        "warmup": "0s",
        "load": f"{{users: {{from: outside, to: 'web:80', {users}}}}}",
        "services": f"{{web: {{ports: ['80:80'], work: {{{work}}}}}}}",
    }
    return made_up.make_model(**defaults | sections).scenario


@cache
def make_pilot(events_per_s: float = 1e4, latency_s: float = 0.001) -> RunRecord:
    """Return 100 s at 200 req/s."""
    users = made_up.make_requests(Sent(0, 100, latency_s=latency_s))
    return made_up.make_run(users, events=round(100 * events_per_s))


def choose_s(scenario: Scenario, pilot: RunRecord) -> list[float]:
    return [each / S for each in RunLength.from_record(scenario, pilot).choose(scenario, 1)]


@pytest.mark.parametrize(
    ("events_per_s", "latency_s", "period_s"),
    [
        pytest.param(1e4, 0.001, (3.75, 15), id="a shop has 30 requests above its p99"),
        pytest.param(1e3, 0.001, (25, 100), id="a single queue has more, as they cost little"),
        pytest.param(1e5, 0.001, (1.25, 5), id="a deep call graph has fewer"),
        pytest.param(1e4, 2, (10, 40), id="slow requests turn over 20 times"),
        pytest.param(0.1, 0.001, (21_600, 86_400), id="an idle service ends after a day"),
    ],
)
def test_period(events_per_s: float, latency_s: float, period_s: tuple[float, float]) -> None:
    assert choose_s(make_scenario(), make_pilot(events_per_s, latency_s)) == near(period_s)


def test_busy_pool_with_packet_loss_outlasts_a_retransmission() -> None:
    """With 0.5% loss, 50,000 req/s overload 160 connections. Runs of 85 ms pass that load."""
    assert choose_s(make_scenario(), make_pilot(1e7)) == near((0.25, 0.25))


def test_many_single_workers_warm_up_for_longer_than_their_slowest_request() -> None:
    """At 84% utilization, 60 such tasks have a mean latency of 349 ms in long runs.

    It is 323 ms after a quarter of the duration, and 305 ms after the slowest request.
    """
    scenario = make_scenario(work="io_wait: {exponential: {mean: 100ms}}, workers: 1")

    warmup_s, duration_s = choose_s(scenario, make_pilot(latency_s=0.1))

    assert warmup_s == near(duration_s / 4)


@pytest.mark.parametrize(("unhealthy", "duration_s"), [([], 5000), (["web"], 400)])
def test_tasks_that_keep_failing_their_health_checks_are_not_replaced_for_hours(
    unhealthy: list[str], duration_s: float, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Three workers that requests of 3 s block fail either way, but in 25 times the CPU time."""
    monkeypatch.setattr(run_length, "list_unhealthy_services", lambda _: unhealthy)

    assert choose_s(make_scenario(), make_pilot(20))[1] == near(duration_s)


def test_rare_workload_gets_its_mean_to_within_a_sixth() -> None:
    """The 95% interval of the mean of n exponential times has a half-width of 2 / sqrt(n).

    An M/M/1 queue with 0.4% of the requests limits the load to 1.875. A search finds 1.88 (1.59 to
    2.24), and without this minimum 2.04 (1.42 to 2.5).
    """
    admin = "{from: outside, to: 'web:80', rate: 1/s}"
    scenario = make_scenario(load=f"{{users: {admin}, admin: {admin}}}")

    requests = estimate_sampling_ps(scenario, {"users": 1000, "admin": 1}) / S

    assert 2 / math.sqrt(requests) == pytest.approx(1 / 6, rel=0.05)


def test_short_run_does_not_wait_for_the_mean_of_a_rare_workload() -> None:
    admin = "{from: outside, to: 'web:80', rate: 1/s}"
    scenario = make_scenario(load=f"{{users: {admin}, admin: {admin}}}")

    assert estimate_sampling_ps(scenario, {"users": 999, "admin": 1}, max_requests=9000) == 9 * S


def test_run_without_errors_proves_a_tiny_error_rate() -> None:
    scenario = make_scenario(thresholds="[users.errors < 0.01%]")

    requests = estimate_sampling_ps(scenario, {"users": 1}) / S

    assert 0.9999**requests == pytest.approx(0.05, rel=0.01)


def test_threshold_on_the_busiest_of_ten_nodes_gets_1000_requests_for_each() -> None:
    nodes = "{node: {role: manager}, worker: {count: 9}}"
    scenario = make_scenario(nodes=nodes, thresholds="['nodes.*.cpu < 60%']")

    assert choose_s(scenario, make_pilot())[1] == near(50)


def test_warm_up_outlasts_99_percent_of_slow_requests() -> None:
    scenario = make_scenario(work="cpu: 0s, io_wait: {exponential: {mean: 1s}}")
    assert run_length.estimate_settling_ps(scenario) / S == pytest.approx(math.log(100), rel=0.01)


def test_deep_call_graph_warms_up_for_five_p99s_and_a_full_queue_for_ten() -> None:
    """A request makes 20 calls to single workers, which are 5% busy now and 70% in the search.

    With a warm-up for the current utilization, its mean latency and p99 are 5% lower.
    """
    metrics = made_up.make_metrics(make_pilot(latency_s=0.1))
    length = RunLength(S, S, 9 * S, 1 / S, metrics.records[0])

    assert length.fit_warmup(metrics).min_warmup_ps / S == pytest.approx(0.5, rel=0.02)
    assert run_length.estimate_relaxation_ps(metrics, 1.0) / S == pytest.approx(1, rel=0.02)


@pytest.mark.parametrize(("events_per_s", "factor"), [(1e4, 1600), (1e8, 2)])
def test_search_stays_affordable_but_may_double_any_load(
    events_per_s: float, factor: float
) -> None:
    length = RunLength.from_record(make_scenario(), make_pilot(events_per_s))
    assert length.max_load_factor == near(factor)


@pytest.mark.parametrize(("latency_s", "duration_s"), [(0.4, 100), (0.6, 400)])
def test_retry_storm_gets_time_to_start_once_requests_take_half_their_timeout(
    latency_s: float, duration_s: float
) -> None:
    """With runs of the usual length, the max load of `retries.yaml` is 12% higher."""
    load = "{users: {from: outside, to: 'web:80', rate: 200/s, timeout: 1s, retries: 2}}"
    metrics = made_up.make_metrics(make_pilot(1e3, latency_s), load=load, warmup="0s")
    scenario = metrics.model.scenario
    experiment = Experiment(scenario, length=RunLength.from_record(scenario, metrics.records[0]))

    longer = experiment.extend(metrics, ()) or experiment

    assert longer.build().duration / S == near(duration_s)


def test_unfinished_update_is_watched_for_longer() -> None:
    experiment = Experiment(make_scenario())
    metrics = made_up.make_metrics(made_up.make_busy_run())

    assert experiment.extend(metrics, make_short("health", None).checks).build().duration == 400 * S
    assert experiment.await_recovery().build().duration == 160 * S


@pytest.mark.parametrize(("size", "settling_s"), [("20kB", 0), ("40kB", 1.5)])
def test_window_settles_only_if_idle_time_leaves_more_than_the_initial_one(
    size: str, settling_s: float
) -> None:
    """A connection is used every 0.5 s. Its window of two responses is halved twice meanwhile."""
    scenario = make_scenario(f"rate: 200/s, connection: {{pool: 100}}, response_size: {size}")
    assert run_length.estimate_window_settling_ps(scenario) / S == near(settling_s)


def test_huge_idle_pool_is_awaited_for_ten_minutes_only() -> None:
    scenario = make_scenario("rate: 1/s, connection: {pool: 5000}")
    assert run_length.estimate_longest_pool_cycle_s(scenario, made_up.make_busy_run()) == 600


def make_short(
    kind: str, margin: float | None, duration_s: int = 2, latency_s: float = 0.001
) -> Evidence:
    """Return one short run after a warm-up of 1 s, with one undecided check."""
    text = message("implicit.capacity")
    check = build_condition_verdict(kind, kind, text, text, "inconclusive", margin=margin)
    run = make_pilot(latency_s=latency_s)
    metrics = made_up.make_metrics(run, duration=f"{duration_s}s", warmup="1s")
    return Evidence(Experiment(make_scenario(warmup="")), [check], metrics)


@pytest.mark.parametrize(("margin", "is_uncertain"), [(-0.1, True), (-0.2, False)])
def test_busiest_of_many_nodes_may_narrowly_miss_by_chance(
    margin: float, *, is_uncertain: bool
) -> None:
    assert short_runs.is_uncertain(make_short("cpu", margin)) == is_uncertain


@pytest.mark.parametrize(("latency_s", "duration_s"), [(5, 40), (7, 20)])
def test_unsettled_runs_double_and_undecided_ones_halve_their_interval(
    latency_s: float, duration_s: int
) -> None:
    """Queues must settle by the middle of a run of 10 s, which is 6 s after its start."""
    evidence = make_short("latency", 0.1, 10, latency_s)
    assert short_runs.choose_longer_period(evidence).duration_ps == duration_s * S


@pytest.mark.parametrize(("credit", "is_short"), [("5GB", False), ("8GB", True)])
def test_nic_that_can_spend_its_credit_keeps_the_duration(credit: str, *, is_short: bool) -> None:
    """A minute at 900 Mbit/s above the baseline takes 6.75 GB."""
    nic = f"{{rate: 1Gbit, burst: {{baseline: 100Mbit, credit: {credit}}}}}"
    scenario = make_scenario(nodes=f"{{node: {{role: manager, nic: {nic}}}}}", duration="")

    assert (short_runs.choose_first_period(build_model(scenario), 1e8) is not None) == is_short


@pytest.mark.parametrize(
    ("sections", "period_s"),
    [
        pytest.param({"start": "cold", "warmup": "7s"}, (7, 100), id="a cold start is measured"),
        pytest.param({"thresholds": "[users.latency.max < 1s]"}, (12.5, 50), id="a maximum grows"),
        pytest.param(
            {"warmup": "30s", "faults": "[{at: -20s, crash: node-2}]"},
            (30, 15),
            id="an event needs its warm-up",
        ),
    ],
)
def test_period_follows_the_scenario_where_its_length_matters(
    sections: dict[str, str], period_s: tuple[float, float]
) -> None:
    assert choose_s(make_scenario(**sections), make_pilot()) == near(period_s)


@pytest.mark.parametrize(
    ("connection", "cycle_s"),
    [
        ("pool: 60", 3),
        ("pool: 60, idle: 2s", 2),
        ("pool: 60, max_idle: 5", 0),
        ("pool: 60, order: lifo", 0),
        ("pool: 60, streams: 9", 0),
    ],
)
def test_only_a_pool_that_takes_turns_has_a_cycle(connection: str, cycle_s: float) -> None:
    scenario = make_scenario(f"rate: 20/s, connection: {{{connection}}}")
    assert run_length.estimate_pool_cycle_s(scenario, scenario.load["users"], 20) == cycle_s


@pytest.mark.parametrize(("share", "period_s"), [(2, (20, 100)), (0.1, (3, 12)), (1e-3, (0.5, 2))])
def test_pilot_is_shortened_to_its_events(share: float, period_s: tuple[float, float]) -> None:
    model = made_up.make_model(warmup="20s")
    events = share * estimate_workload_size(model)["event"]

    assert [each / S for each in run_length.fit_period(model, events, 2 * S)] == near(period_s)
