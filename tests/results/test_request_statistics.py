"""Histograms, and the metrics of workloads, services, queues and sessions, on made-up runs."""

from __future__ import annotations

import math
import pickle
from dataclasses import replace
from functools import partial
from typing import Any

import numpy as np
import pytest

from netsim.core.stats.intervals import Estimate
from netsim.results.metrics.active_periods import list_active_periods_ps
from netsim.results.metrics.attribution import compute_latency_breakdown_s
from netsim.results.metrics.calls import compute_call_metrics
from netsim.results.metrics.cost_range import (
    NetworkStackTimeUncertainty,
    add_latency_and_throughput_ranges,
    estimate_network_cpu,
    load_network_stack_uncertainty,
)
from netsim.results.metrics.over_time import build_latency_histogram
from netsim.results.metrics.queues import compute_queue_metrics
from netsim.results.metrics.resources import ResourceStatistics
from netsim.results.metrics.services import compute_service_metrics
from netsim.results.metrics.sessions import compute_session_metrics
from netsim.results.metrics.timeseries import compute_timeseries
from netsim.results.metrics.transfers import compute_per_run_transfer_metrics
from netsim.results.metrics.warmup_warnings import find_size_warnings, find_warmup_warnings
from netsim.results.metrics.workload_samples import (
    compute_error_rate,
    compute_per_run_workload_metrics,
)
from netsim.results.metrics.workloads import (
    add_interval_from_run_segments,
    compute_workload_metrics,
)
from netsim.results.records.histogram import (
    BUCKET_COUNT,
    compute_sparse_quantile,
    get_bucket_index,
    get_bucket_midpoint,
    get_bucket_start,
)
from netsim.results.records.latency import (
    compute_latency_quantile_ps,
    compute_mean_latency_ps,
    find_quantile_bucket,
    measure_max_latency_ps,
)
from netsim.results.records.run_record import (
    OUTAGE_CONTINUES,
    EndpointRecord,
    JobInterruption,
    QueueRecord,
    RunRecord,
    TaskRecord,
    WorkloadRecord,
)
from netsim.results.result import flatten_metrics
from netsim.results.schema.place import Place
from netsim.results.schema.services import (
    AutoscalingMetrics,
    CallMetrics,
    JobMetrics,
    ServiceMetrics,
)
from netsim.results.schema.workloads import WorkloadMetrics
from netsim.scenario.time_scales import count_requests_for_sizes
from tests.results.made_up import (
    T3,
    USERS,
    S,
    Sent,
    get_ends,
    make_account,
    make_busy_run,
    make_metrics,
    make_model,
    make_requests,
    make_resource,
    make_run,
    make_sessions,
    near,
    to_ps,
)


def measure(*runs: WorkloadRecord, **sections: str) -> WorkloadMetrics:
    return compute_workload_metrics(
        "users", make_model(**sections).scenario.load["users"], [*map(make_run, runs)]
    )


def make_timed(count: int, latency_s: float, *others: Sent) -> WorkloadRecord:
    """Return a run of 20 s with `count` requests of one latency."""
    return make_requests(Sent(0, 1, count, latency_s=latency_s), *others, duration_s=20)


def test_histogram_has_64_buckets_for_each_doubling() -> None:
    assert [get_bucket_index(x) for x in (0, 127, 128, 129, 130, 255, 256)] == [
        0,
        127,
        128,
        128,
        129,
        191,
        192,
    ]
    assert [get_bucket_start(x) for x in (0, 63, 127, 129, 192)] == [0, 63, 127, 130, 256]
    assert [get_bucket_midpoint(x) for x in (5, 128, 192)] == [5, 128.5, 257.5]
    assert get_bucket_index(2**62 - 1) == BUCKET_COUNT - 1


def test_quantiles_have_the_nearest_rank() -> None:
    counts = {30: 1, 10: 7, 20: 92}

    assert [compute_sparse_quantile(counts, x) for x in (0, 0.07, 0.071, 0.99, 0.991)] == [
        10,
        10,
        20,
        20,
        30,
    ]
    assert compute_sparse_quantile({}, 0.5) is None
    assert [find_quantile_bucket(np.array([0, 5, 0, 5]), x) for x in (0, 0.5, 0.51)] == [1, 1, 3]


def test_unfinished_requests_rank_above_all_others_with_their_age() -> None:
    """They have waited for 27 s and 28 s when the run ends."""
    run = make_timed(4, 0.1, Sent(1, 2, 4, latency_s=1.5), Sent(2, 4, 1, "hung"))

    assert [compute_latency_quantile_ps(run, x) / S for x in (0.4, 0.5, 0.8, 0.9, 1)] == [
        0.1,
        1.5,
        1.5,
        27,
        28,
    ]
    assert [compute_mean_latency_ps(run, *x) for x in ((), (0, 1), (1,), (2,))] == [
        0.8 * S,
        0.1 * S,
        1.5 * S,
        None,
    ]
    assert [measure_max_latency_ps(run, x * S) / S for x in (0, 1, 2)] == [0, 0.1, 1.5]
    assert compute_latency_quantile_ps(make_timed(0, 1), 0.5) is None
    assert compute_latency_breakdown_s(run, 0.9) == {"other": 27}


def test_record_survives_pickling() -> None:
    run = make_timed(4, 0.1, Sent(1, 2, 4, latency_s=1.5))

    copy = pickle.loads(pickle.dumps(run))

    assert np.array_equal(copy.histogram, run.histogram)
    assert np.array_equal(copy.components_ps, run.components_ps)


def test_samples_of_a_run() -> None:
    run = make_timed(90, 0.1, Sent(1, 2, 6, "refused"), Sent(2, 3, 4, "hung"))
    run.jitter_sum_ps, run.jitter_count = S, 4

    samples = compute_per_run_workload_metrics([run, make_timed(0, 1)], 20 * S)

    # The last window of twenty requests begins at 0.6 s and lasts to the end.
    assert {path: samples[path] for path in samples if "latency" not in path} == {
        "offered_per_s": [5, 0],
        "throughput_per_s": [4.5, 0],
        "goodput_bps": [36_000, 0],
        "error_rate": [0.1, None],
        "outage_s": [19.4, 0],
        "completed": [90, 0],
        "failed": [10, 0],
        "jitter_s": [0.25, None],
    }
    assert [samples[f"latency_s.{x}"][0] for x in ("mean", "p50", "p99", "max")] == [
        0.1,
        0.1,
        None,
        28,
    ]


def test_counts_are_totals_and_estimates_are_means_of_the_runs() -> None:
    failures = (Sent(1, 2, 2, "timeout"), Sent(3, 4, 1, "refused"), Sent(4, 5, 1, "hung"))

    found = measure(*(make_timed(count, 0.1, *failures) for count in (76, 96, 116)))

    assert (found.sent, found.completed, found.failed) == (300, 288, 9)
    assert found.errors == {"refused": 3, "timeout": 6}
    assert get_ends(found.offered_per_s) == near((5, 5 - T3, 5 + T3))
    assert found.samples["failed"] == [4, 4, 4]
    assert (found.jitter_s, found.speed_bps, found.routes) == (None, None, {})
    assert found.errors_over_time.slice_s == 1
    assert {x: y[:4] for x, y in found.errors_over_time.counts.items()} == {
        "refused": [0, 0, 0, 3],
        "timeout": [0, 6, 0, 0],
    }
    assert found.latency_s["p99"].reason.params == {
        "percentile": "p99",
        "needed": 100,
        "completed": 77,
    }


def test_intervals_stay_within_what_is_possible() -> None:
    found = measure(make_timed(200, 0.1), make_requests(Sent(0, 20, outcome="dns"), duration_s=20))

    assert get_ends(found.error_rate) == (0.5, 0, 1)
    assert get_ends(found.outage_s) == (10, 0, 20)
    assert found.throughput_per_s.low == 0
    assert get_ends(found.latency_s["p50"]) == (0.1, None, None)


def test_percentile_is_pooled_with_an_interval_by_sectioning() -> None:
    """The runs differ from the pooled median by 0, 0.3 and 0.4 s."""
    runs = [make_timed(100, 2), make_timed(10, 2.3), make_timed(10, 2.4)]
    half_width = T3 * math.sqrt(0.25 / 2)

    found = measure(*runs)

    assert get_ends(found.latency_s["p50"]) == near((2, 2 - half_width, 2 + half_width))
    assert found.latency_s["max"].value == near(6.7 / 3)
    assert (found.attribution["p50"]["app.work"].value, found.attribution["p99"]) == (near(2), {})


def test_single_run_has_intervals_from_twenty_batches_of_ten_requests() -> None:
    def measure_rates(low: int) -> WorkloadMetrics:
        peaks = (Sent(n, n + 2, 2) for n in range(0, 40, 4))
        return measure(make_requests(Sent(0, 40, low), *peaks, duration_s=40))

    # Twenty values that are 1 from their mean give a half-width of t(19) / sqrt(19).
    expected = np.array([6, 6 - 0.480173, 6 + 0.480173])
    found = measure_rates(5)

    assert get_ends(found.offered_per_s) == get_ends(found.throughput_per_s) == near(expected)
    assert get_ends(found.goodput_bps) == near(8000 * expected)
    assert measure_rates(4).offered_per_s.low is None
    assert measure(make_requests(Sent(0, 19), duration_s=19)).offered_per_s.low is None


def test_short_run_gets_the_range_of_its_six_segments() -> None:
    def find_range(path: str, rps: int, *others: Sent) -> tuple[Any, ...]:
        parts = [Sent(n, n + 1, rps, latency_s=0.1 * (n + 1)) for n in range(6)]
        run = make_requests(*parts, *others, duration_s=6)
        return get_ends(add_interval_from_run_segments(Estimate(0.3), path, run, 6 * S))[1:]

    assert find_range("latency_s.mean", 3) == near((0.1, 0.6))
    assert find_range("latency_s.p50", 6) == pytest.approx((0.1, 0.6), rel=0.01)
    assert find_range("error_rate", 3, Sent(0, 1, 3, "dns")) == (0, 0.5)
    too_few = [
        ("latency_s.mean", 2),
        ("error_rate", 2),
        ("latency_s.p50", 5),
        ("latency_s.max", 9),
        ("outage_s", 9),
    ]
    assert {find_range(*each) for each in too_few} == {(None, None)}


def test_chart_has_eight_bins_for_each_doubling() -> None:
    latencies_ps = (128, 143, 144)
    run = make_requests(*(Sent(0, 1, 2, latency_s=x / S) for x in latencies_ps), duration_s=1)

    chart = build_latency_histogram([run, run])

    assert (chart.low_s, chart.high_s, chart.counts) == (
        [128 / S, 144 / S],
        [144 / S, 146 / S],
        [8, 4],
    )


def test_time_series_averages_rates_over_the_runs_by_the_start_of_the_requests() -> None:
    users = make_requests(
        Sent(0, 1, 8, latency_s=1),
        Sent(0, 1, 2, latency_s=0.1),
        Sent(1, 1.5, 8, "dns"),
        duration_s=2,
    )
    run = make_run(users, duration_ps=3 * S // 2)

    first, last = compute_timeseries([run, run])

    assert first[:5] == (0, "users", 10, 10, 0)
    assert first[5:] == pytest.approx((1, 1), rel=0.01)
    assert last == (1, "users", 8, 0, 8, None, None)


def test_transfer_lasts_until_its_last_flow_ends() -> None:
    done = Sent(2, 3, 1, latency_s=4)
    ends = [[], [Sent(2, 3, 1, "reset", 7.5)], [Sent(2, 3, 1, "hung")]]
    runs = [
        *(make_requests(done, *each, duration_s=12) for each in ends),
        make_requests(duration_s=12),
    ]

    assert compute_per_run_transfer_metrics(runs, 2 * S, 12 * S) == {
        "transfer_time_s": [4, 8, None, None],
        "speed_bps": [2000, 1000, 800, None],
    }


def test_active_period_is_that_of_a_load_that_may_pause() -> None:
    late = make_model(
        load="{users: {from: outside, to: 'web:80', rate: 200/s, start: 5s}}"
    ).scenario
    ending = make_model(
        load="{users: {from: outside, to: 'web:80', rate: {poisson: [[0s, 9/s], [50s, 0/s]]}}}"
    ).scenario

    def find(*parts: Sent, scenario: Any = late) -> list[tuple[float, float]]:
        periods_ps = list_active_periods_ps(scenario, [make_run(make_requests(*parts))], ["users"])
        return [(since_ps / S, until_ps / S) for since_ps, until_ps in periods_ps]

    assert find(Sent(5, 50)) == find(Sent(5, 50), scenario=ending) == [(6, 49)]
    assert [find(Sent(5, 96)), find(Sent(5, 97))] == [[(6, 95)], []]
    assert [find(Sent(5, 8)), find(Sent(5, 7)), find()] == [[(6, 7)], [], []]
    assert [find(Sent(50, 51, latency_s=9)), find(Sent(50, 51, 1, "hung"))] == [
        [(51, 59)],
        [(51, 99)],
    ]
    assert find(Sent(5, 50), scenario=make_model().scenario) == []


def test_sizes_that_vary_need_enough_requests() -> None:
    scenario = make_model(
        load=(
            "{users: {from: outside, to: 'web:80', rate: 1/s,"
            " response_size: {exponential: {mean: 1MB}}}}"
        )
    ).scenario
    needed = count_requests_for_sizes(scenario, "users")

    def warn(count: int) -> list[Any]:
        return [
            each.params for each in find_size_warnings(scenario, [make_run(make_timed(count, 1))])
        ]

    assert warn(10) == [{"workload": "users", "sent": 10, "suggested_s": math.ceil(10 * needed)}]
    assert [len(warn(x)) for x in (0, math.ceil(needed / 2) - 1, math.ceil(needed / 2))] == [
        0,
        1,
        0,
    ]


def test_warm_up_is_extended_by_the_time_that_the_latency_needs_to_settle() -> None:
    def warn(rps: int) -> list[Any]:
        run = make_run(
            make_requests(Sent(0, 10, rps, latency_s=0.5), Sent(10, 100, rps, latency_s=0.125))
        )
        warnings = find_warmup_warnings(make_model(warmup="1.25s").scenario, [run, run])
        return [
            [each.params[x] for x in ("warmup_s", "transient_s", "suggested_s")]
            for each in warnings
        ]

    assert warn(20) == warn(3) == [[1.25, 10, 11.3]]


def test_service_adds_up_its_tasks() -> None:
    def run(requests: int) -> RunRecord:
        busy = TaskRecord(
            requests,
            150 * S,
            None,
            0,
            50,
            20,
            cpu_periods=30,
            throttled_periods=10,
            throttled_ps=3 * S,
        )
        tasks = {"web.1": busy, "web.2": TaskRecord(100, 0, None, 0, cpu_periods=10)}
        histogram = {get_bucket_index(S): 18, get_bucket_index(3 * S): 2}
        return make_busy_run(
            make_resource("node-2/cpu0", "cpu", 0.4),
            endpoints={"web": EndpointRecord(24 * S, histogram, tasks)},
            services={"web": {"restarts": 3}},
        )

    found = compute_service_metrics(make_metrics(run(100), run(500)), "web")

    values = {name: each.value for name, each in found if isinstance(each, Estimate)}
    latency_s = {name: each.value for name, each in found.latency_s.items()}
    assert values == {
        "rps": 4,
        "cpu": 1.5,
        "throttled": 0.25,
        "throttled_s": 3,
        "connections_per_s": 0.5,
        "fallbacks_per_s": 0.2,
        "restarts": 3,
    }
    assert latency_s.pop("p99") is None
    assert latency_s == pytest.approx({"mean": 1.2, "p50": 1, "p95": 3}, rel=0.01)
    assert (type(found), found.replicas, found.busiest_node_cpu, found.rps.low) == (
        ServiceMetrics,
        2,
        0.4,
        0,
    )
    assert (found.requests_by_task, found.busiest_task_share) == (
        {"web.1": 600, "web.2": 200},
        0.75,
    )


def test_jobs_and_autoscaled_services_have_further_metrics() -> None:
    def measure_service(**counters: float) -> Any:
        runs = [
            make_busy_run(services={"web": {x: n * y for x, y in counters.items()}})
            for n in (1, 2, 3)
        ]
        return compute_service_metrics(make_metrics(*runs), "web")

    job = measure_service(completed=1, failed=0, finished_at_s=-1)
    scaled = measure_service(replicas_mean=2, replicas_max=3, decisions=1)

    assert (type(job), job.completed.low, job.finished_at_s.low) == (JobMetrics, 0, near(-2 - T3))
    assert (type(scaled), scaled.replicas_max.samples) == (AutoscalingMetrics, (3, 6, 9))
    assert (job.rps.value, job.restarts.value, job.busiest_task_share) == (0, 0, 0)


def test_calls_between_two_services_are_added_up() -> None:
    accounts = {
        Place("call", "api", "web"): make_account([10, 50, 310], [0, 5, 30], 10),
        Place("async_call", "api", "web"): make_account([0, 100], [0, 10]),
        USERS: make_account([0, 9]),
    }

    assert list(compute_call_metrics([make_run(accounts=accounts)] * 2)) == [
        CallMetrics(caller="web", callee="api", rps=4, error_rate=0.1)
    ]


def test_queue_reports_each_of_its_counters() -> None:
    job = partial(JobInterruption, at_ps=0, service="web", redelivered=4, delay_ps=9 * S)
    queues = {"mail": QueueRecord(1, 2, 3, 4, 5, 6, 7, 8, 9, 10 * S)}
    exits = [job(queue="mail"), job(queue="mail", is_assumed=True), job(queue="other")]
    busy = make_run(
        None,
        make_resource("mail", "queue", 0, waits=4, wait_sum_ps=S),
        queues=queues,
        job_interruptions=exits,
    )
    idle = make_run(None, make_resource("mail", "queue", 0), queues=queues)

    row = flatten_metrics(compute_queue_metrics("mail", [busy, idle]).model_dump())

    assert {x: row[x] for x in row if not x.endswith(("_low", "_high"))} == {
        "published": 1,
        "acknowledged": 2,
        "failed": 3,
        "rejected": 4,
        "dropped": 5,
        "lost": 6,
        "depth_mean": 7,
        "depth_max": 8,
        "depth_end": 9,
        "oldest_s": 10,
        "wait_s_mean": 0.25,
        "redelivered": 2,
        "longest_redelivery_s": 9,
    }
    assert (
        row["redelivered_low"]
        == compute_queue_metrics("mail", [idle]).longest_redelivery_s.value
        == 0
    )


def test_sessions_are_averaged_over_the_runs() -> None:
    lost = make_sessions(
        (10, 10, 14),
        (80, 80, OUTAGE_CONTINUES),
        count=10,
        attempts_by_bucket={1: 6},
        connections_by_task={"a": 9},
    )
    runs = [make_run(sessions={"chat": each}) for each in (lost, make_sessions(count=10))]

    found = compute_session_metrics("chat", runs)

    estimates = (found.disconnections, *found.disconnected_s.values(), found.peak_reconnects_per_s)
    assert (found.sessions, found.connections_by_task) == (10, {"a": 9})
    assert (found.connected.value, found.connected.high) == (0.95, 1)
    assert [(each.value, each.low) for each in estimates] == [(1, 0), (6, 0), (10, 0), (3, 0)]


def make_workload(**stages_s: float) -> WorkloadMetrics:
    """Return 100 req/s, whose p50 has these stages and whose p99 takes 10% longer."""
    breakdown = {
        x.replace("queue_", "queue:").replace("tcp_", "tcp.").replace("app_", "app."): y
        for x, y in stages_s.items()
    }
    total_s = sum(stages_s.values())
    scales = {"mean": 1, "p50": 1, "p99": 1.1}
    return WorkloadMetrics.model_construct(
        offered_per_s=Estimate(100),
        throughput_per_s=Estimate(100),
        goodput_bps=Estimate(800),
        latency_s={name: Estimate(scale * total_s) for name, scale in scales.items()},
        attribution={
            name: {x: Estimate(scales[name] * y) for x, y in breakdown.items()}
            for name in ("p50", "p99")
        },
    )


def add_ranges(workload: WorkloadMetrics, cpu: float = 0, link: float = 0, **sections: str) -> Any:
    """The stack may be twice as fast, or twice as slow."""
    busy = [
        make_resource("node-1/cpu0", "cpu", cpu),
        make_resource("node-1/eth0.tx", "nic_tx", link),
        make_resource("far/cpu0", "cpu", 1),
    ]
    resources = ResourceStatistics([make_run(None, *busy)], brief=True)
    spread = NetworkStackTimeUncertainty(2, 2, 2, 3)
    return add_latency_and_throughput_ranges(
        make_model(**sections), {"users": workload}, resources, spread
    )["users"]


def test_latency_range_scales_the_stack_and_the_waits_that_follow_it() -> None:
    """The CPU time and its queue change by 0.75 and 1.5, and in a slow moment by 3.5."""
    workload = make_workload(tcp_send=1, app_work=1, queue_cpu=2, queue_switch=1, queue_workers=5)

    ranges = add_ranges(workload).latency_range_s

    assert (ranges["p50"].low, ranges["p50"].high) == near((8, 14))
    assert (ranges["p99"].low, ranges["p99"].high) == near((8.8, 30))


def test_throughput_range_opens_only_where_cpus_can_limit_it() -> None:
    workload = make_workload(tcp_send=1, app_work=1)
    overloaded = workload.model_copy(update={"offered_per_s": Estimate(200)})
    bulk = "{users: {from: outside, to: 'web:80', bulk: 1GB}}"
    users = "{users: {from: outside, to: 'web:80', users: 10, think_time: 2s}}"

    def find(*args: Any, **sections: str) -> tuple[float, float]:
        found = add_ranges(*args, **sections)
        rates = found.throughput_range_per_s
        assert (found.goodput_range_bps.low, found.goodput_range_bps.high) == near(
            (8 * rates.low, 8 * rates.high)
        )
        return rates.low, rates.high

    assert find(workload, 0.6) == find(overloaded, 0.49) == find(make_workload(), 1) == (100, 100)
    assert find(workload, 0.8) == near((100 / 1.2, 100))
    assert find(overloaded, 0.5) == near((100 / 1.5, 100 / 0.75))
    assert find(overloaded, 0.5, 0.9) == near((100 / 1.5, 100 / 0.9))
    assert find(overloaded, 0.5, 0.95) == (100, 100)
    assert find(workload, 1, load=bulk) == near((50, 200))
    assert find(workload, load=users) == near((100 / 1.25, 100 / 0.875))
    assert find(workload, 0, 1, load=users) == near((80, 100))


def test_network_cpu_is_the_time_of_the_stages_that_use_a_cpu() -> None:
    found = estimate_network_cpu(make_model(), make_workload(tcp_send=2, app_work=6, wire=5))

    spread = load_network_stack_uncertainty()
    low_s, high_s = found.range_s.low, found.range_s.high
    assert found.time_s == 2
    assert (low_s, high_s) == near((2 / spread.faster, 2 * spread.slower))
    assert (found.capacity_factors.low, found.capacity_factors.high) == near(
        (8 / (6 + high_s), 8 / (6 + low_s))
    )
    assert estimate_network_cpu(make_model(), make_workload(app_work=6)) is None


def test_service_intervals_stay_within_what_is_possible() -> None:
    task = TaskRecord(1, 0, None, 0, cpu_periods=1, throttled_periods=1, throttled_ps=S // 2)
    throttled = make_busy_run(endpoints={"web": EndpointRecord(S // 4, {5: 1}, {"web.1": task})})

    found = compute_service_metrics(make_metrics(throttled, make_busy_run()), "web")

    assert (get_ends(found.throttled), found.throttled_s.value, found.throttled_s.low) == (
        (0.5, 0, 1),
        0.25,
        0,
    )
    assert (found.latency_s["mean"].value, found.busiest_task_share) == (0.25, 1)


def test_transfer_that_is_refused_ends_with_the_slice_of_its_failure() -> None:
    run = make_requests(Sent(0, 1, 1, "refused", 2.5), duration_s=5)

    assert compute_per_run_transfer_metrics([run], 0, 5 * S)["transfer_time_s"] == [3]


def test_running_transfer_is_no_error() -> None:
    run = make_timed(3, 0.1, Sent(0, 1, 1, "server_error"), Sent(0, 1, 4, "hung"))

    assert compute_error_rate(run, slice(None)) == 5 / 8
    assert compute_error_rate(replace(run, unserved_ages_ps=np.zeros(0)), slice(None)) == 1 / 8


def test_single_run_has_a_percentile_interval_from_its_order_statistics() -> None:
    """Of 1,000 requests, those around the median take 0.1 s or 0.2 s."""
    parts = [
        Sent(0, 20, rps, latency_s=x) for rps, x in ((5, 0.01), (20, 0.1), (20, 0.2), (5, 0.9))
    ]

    latency_s = measure(make_requests(*parts, duration_s=20)).latency_s

    assert get_ends(latency_s["p50"]) == (0.1, 0.1, 0.2)
    assert get_ends(latency_s["max"]) == (0.9, None, None)


def test_maximum_is_exact_although_its_bucket_has_faster_requests() -> None:
    run = make_timed(1, 1, Sent(1, 2, 1, latency_s=1.002))

    assert [compute_latency_quantile_ps(run, x) / S for x in (0.9, 1)] == [1.001, 1.002]


def test_segments_of_a_short_run_are_equally_long() -> None:
    parts = [Sent(n, n + 1, 5, latency_s=0.1 * (n + 1)) for n in range(12)]

    found = add_interval_from_run_segments(
        Estimate(0.65), "latency_s.mean", make_requests(*parts, duration_s=12), 12 * S
    )

    assert get_ends(found) == near((0.65, 0.15, 1.15))


def test_latencies_and_their_stages_have_no_negative_lower_end() -> None:
    def run(latency_s: float, stage: str) -> RunRecord:
        web = EndpointRecord(int(to_ps(latency_s)), {5: 1}, {})
        users = make_requests(
            Sent(0, 1, 9, latency_s=latency_s, stage=stage),
            Sent(0, 1, 1, "server_error"),
            duration_s=1,
        )
        return make_run(users, endpoints={"web": web})

    metrics = make_metrics(run(0.1, "wire"), run(0.3, "switch"))

    users = metrics.workloads["users"]
    estimates = [
        *users.attribution["p50"].values(),
        users.latency_s["mean"],
        users.latency_s["p50"],
        users.latency_s["max"],
        compute_service_metrics(metrics, "web").latency_s["mean"],
    ]
    assert [each.value for each in estimates] == near([0.075, 0.025, 0.2, 0.1, 0.2, 0.2])
    assert [each.low for each in estimates] == [0] * 6
    assert (users.failed, users.errors) == (2, {"server_error": 2})


def test_entry_nodes_limit_the_throughput_although_they_run_no_task() -> None:
    services = "{web: {ports: ['80:80'], placement: {constraints: [node.hostname == node-2]}}}"

    found = add_ranges(make_workload(tcp_send=1, app_work=1), 0.8, services=services)

    assert found.throughput_range_per_s.low == near(100 / 1.2)
