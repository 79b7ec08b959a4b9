"""Tests of what an import concludes from short, overloaded and saturated k6 tests.

The dropped and timeouts files are from k6 1.2.3, which was asked for 20 req/s for 10 s. The
saturated summary has the figures of a public report: 100 users, 6.59 req/s and a median of 11 s.
"""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

import netsim
from netsim.cli.main import main
from netsim.importers.logs.formats import LogReadError
from netsim.importers.logs.load_test_summaries import parse_k6_time
from netsim.importers.logs.saturation import LoadLevel, find_saturation
from netsim.importers.logs.sources import read_traffic
from netsim.importers.logs.traffic import Traffic
from tests.helpers import REPO_ROOT

FILES = REPO_ROOT / "tests" / "data" / "requests"
SATURATED = FILES / "k6-saturated-summary.json"


@pytest.mark.sample(every=2)
@pytest.mark.parametrize("kind", ["summary.json", "points.json.gz"])
@pytest.mark.parametrize(("test", "sent", "dropped"), [("dropped", 82, 119), ("timeouts", 201, 0)])
def test_rate_is_the_one_that_k6_was_asked_for(
    test: str, kind: str, sent: int, dropped: int
) -> None:
    traffic = read_traffic(FILES / f"k6-{test}-{kind}")

    assert (traffic.requests, traffic.dropped) == (sent, dropped)
    assert traffic.compute_rates().sustained_rps == pytest.approx(20, rel=0.02)
    assert any("dropped" in hint for hint in traffic.hints) == bool(dropped)
    assert find_saturation(traffic.levels) is None


def test_timeouts_do_not_count_toward_the_response_size() -> None:
    assert read_traffic(FILES / "k6-timeouts-summary.json").response_bytes == 1041


def import_test(folder: Path, *requests: Path) -> Path:
    stack = folder / "stack.yml"
    out = folder / "api.yaml"
    stack.write_text("services: {api: {image: 'registry.example/api:1', ports: ['8000:8000']}}\n")
    options = [f"--requests={each}" for each in requests]
    assert main(["import", str(stack), *options, "-o", str(out), "--quiet"]) == 0
    return out


def write_summary(folder: Path, users: int, latency_ms: float) -> Path:
    """Write the summary of a closed loop, whose rate follows from Little's law."""
    rps = 1000 * users / latency_ms
    metrics = {
        "http_reqs": {"count": round(60 * rps), "rate": rps},
        "http_req_duration": {"avg": latency_ms, "med": latency_ms, "min": 1},
        "iterations": {"count": round(60 * rps)},
        "iteration_duration": {"avg": latency_ms},
        "vus": {"min": users, "max": users, "value": users},
        "vus_max": {"max": users},
    }
    file = folder / f"{users}.json"
    file.write_text(json.dumps({"metrics": metrics}))
    return file


@pytest.mark.parametrize("file", [SATURATED, FILES / "k6-unsaturated-summary.json"])
def test_one_level_of_load_shows_no_capacity(file: Path) -> None:
    assert find_saturation(read_traffic(file).levels) is None


@pytest.mark.parametrize(
    ("levels", "capacity_rps"),
    [
        ([(10, 0.2, 2), (100, 0.2, 20)], None),  # Ten times the users get ten times the rate.
        ([(10, 0.2, 2), (20, 5, 100)], 20),
        ([(20, 2.5, 50), (20, 5, 100)], 20),  # Both are saturated.
        ([(20, 2.5, 50), (23, 4.3, 100)], None),
        ([(10, 0.2, 0), (20, 0.99, 0)], None),
        ([(10, 0.2, 0), (20, 1.01, 0)], 20),
        ([(20, 0.2, 0), (20, 2, 0)], None),  # The same load, in a slow moment.
        ([(5, 0.2, 0), (10, 9, 0), (40, 0.2, 0)], None),  # An outage.
        ([(20, 0.2, 4), (20, 0.2, 100)], None),  # The additional users only think.
    ],
)
def test_saturation_needs_more_load_that_only_queues(
    levels: list[tuple[float, float, int]], capacity_rps: float | None
) -> None:
    found = find_saturation([LoadLevel(rps, {"mean": s, "p50": s}, n) for rps, s, n in levels])

    assert (found and found.capacity_rps) == capacity_rps


@pytest.mark.full
@pytest.mark.usefixtures("only_max_load")
def test_rate_of_a_saturated_test_is_the_capacity(tmp_path: Path) -> None:
    tests = write_summary(tmp_path, 1, 700), write_summary(tmp_path, 50, 7500)

    result = netsim.run(import_test(tmp_path, *tests), effort="quick", failure_matrix=False)

    assert result.summary.capacity.rps.value == pytest.approx(6.67, rel=0.15)


@pytest.mark.full
def test_cpu_time_that_cannot_explain_a_measured_capacity_gets_no_pass(tmp_path: Path) -> None:
    file = import_test(tmp_path, write_summary(tmp_path, 1, 700), write_summary(tmp_path, 50, 7500))

    scenario = netsim.load(file, {"services.api.work.cpu": "1ms"})

    (finding,) = (each for each in scenario.findings if each.code == "contradicts-measurement")
    assert finding.detail.params["measured_rps"] == pytest.approx(6.67, rel=0.01)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["k6-stress.csv.gz", "k6-stress-dropped.csv.gz"])
def test_load_of_a_stress_test_is_its_plateau(name: str) -> None:
    rates = read_traffic(FILES / name).compute_rates()

    assert (rates.sustained_rps, rates.mean_rps) == pytest.approx((40, 25), rel=0.03)


@pytest.mark.sample(every=2)
@pytest.mark.parametrize(
    ("name", "rate_per_s", "failed"),
    [
        ("k6-shared-summary.json", 17.6, 0),  # One user, who did 176 of 10,000 iterations in 10 s.
        ("k6-shared-points.json.gz", 17.6, 0),
        ("k6-hang-summary.json", 20, 40),  # Every fifth request got no response.
        ("k6-setup-points.json.gz", 20, 0),  # setup() took 10 s.
        ("k6-refused-summary.json", 20, 121),
        ("locust-reset_stats.csv", 20, 0),
    ],
)
def test_rate_is_that_of_the_steady_part(name: str, rate_per_s: float, failed: int) -> None:
    traffic = read_traffic(FILES / name)

    assert traffic.compute_rates().sustained_rps == pytest.approx(rate_per_s, rel=0.03)
    assert (traffic.errors, traffic.dropped) == (failed, 0)
    assert min(traffic.counts) >= 0


def test_ramps_of_a_load_test_are_left_out() -> None:
    ramp = list(range(0, 100, 2))
    counts = [*ramp, *[100] * 60, *ramp[::-1]]
    traffic = Traffic("k6", sum(counts), 0, 0, 0, 0, 0, counts=counts, is_client_side=True)

    assert traffic.compute_rates().sustained_rps == pytest.approx(100, rel=0.03)


@pytest.mark.slow
@pytest.mark.parametrize(("test", "is_assumed"), [("setup", True), ("timeouts", False)])
def test_summary_with_idle_time_gives_an_assumed_load(
    tmp_path: Path, test: str, *, is_assumed: bool
) -> None:
    scenario = netsim.load(import_test(tmp_path, FILES / f"k6-{test}-summary.json"))

    assert scenario.is_load_assumed == is_assumed


def test_refused_connections_have_neither_size_nor_latency() -> None:
    traffic = read_traffic(FILES / "k6-refused-summary.json")

    assert traffic.response_bytes == 10_160
    assert traffic.latency_s["p50"] > 0.05  # The server waits that long.


def test_compressed_csv_file_is_read() -> None:
    assert read_traffic(FILES / "k6-plain.csv.gz").requests == 201


def test_dropped_iteration_stands_for_all_its_requests(tmp_path: Path) -> None:
    metrics = {
        "http_reqs": {"count": 3000, "rate": 50},
        "http_req_duration": {"avg": 20, "med": 20, "min": 1},
        "iterations": {"count": 1000},
        "dropped_iterations": {"count": 200},
    }
    (tmp_path / "k6.json").write_text(json.dumps({"metrics": metrics}))

    traffic = read_traffic(tmp_path / "k6.json")

    assert (traffic.dropped, traffic.compute_rates().sustained_rps) == (600, pytest.approx(60))


@pytest.mark.parametrize(("failed_ms", "size_bytes"), [(12, 1000), (60_000, 1250)])
def test_only_failures_that_took_as_long_as_a_response_have_a_size(
    tmp_path: Path, failed_ms: float, size_bytes: int
) -> None:
    metrics = {
        "http_reqs": {"count": 1000, "rate": 10},
        "http_req_failed": {"passes": 200},
        "http_req_duration": {"avg": 0.8 * 10 + 0.2 * failed_ms, "med": 10, "min": 1},
        "http_req_duration{expected_response:true}": {"avg": 10, "med": 10, "min": 1},
        "data_received": {"count": 1_000_000},
    }
    (tmp_path / "k6.json").write_text(json.dumps({"metrics": metrics}))

    assert read_traffic(tmp_path / "k6.json").response_bytes == size_bytes


def test_totals_of_locust_give_the_rate_and_latency_of_each_level(tmp_path: Path) -> None:
    """For a minute each, 10 users send 100 req/s of 100 ms, and 40 users 200 req/s of 200 ms."""
    lines = [
        "Timestamp,User Count,Type,Name,Total Request Count,Total Failure Count,"
        "Total Median Response Time,Total Average Response Time,Total Average Content Size"
    ]
    for second in range(1, 121):
        light = 100 * min(second, 60)
        heavy = 200 * max(second - 60, 0)
        mean_ms = (100 * light + 200 * heavy) / (light + heavy)
        totals = f"{light + heavy},{heavy // 10},100,{mean_ms},500"
        lines.append(f"{1_700_000_000 + second},{40 if heavy else 10},,Aggregated,{totals}")
    file = tmp_path / "test_stats_history.csv"
    file.write_text("\n".join(lines))

    first, *_, last = read_traffic(file).levels

    assert (first.rps, first.latency_s["mean"], first.users) == pytest.approx((100, 0.1, 10))
    assert (last.rps, last.latency_s["mean"], last.users) == pytest.approx((180, 0.2, 40))


def read_summary(folder: Path, seconds: float, **metrics: Any) -> Traffic:
    """Read a k6 summary of 1,000 requests, of which 7 failed. The slowest took 800 ms."""
    metrics = {
        "http_reqs": {"count": 1000, "rate": 1000 / seconds},
        "http_req_failed": {"passes": 7},
        "http_req_duration": {"avg": 300, "med": 200, "p(90)": 500, "p(99)": 800, "min": 1},
        "iterations": {"count": 500},
        **metrics,
    }
    (folder / "k6.json").write_text(json.dumps({"metrics": metrics}))
    return read_traffic(folder / "k6.json")


@pytest.mark.parametrize(("seconds", "sending_s"), [(50.7, 50), (53.7, 53), (50.9, 50.9)])
def test_wait_for_the_last_response_is_not_part_of_a_test(
    tmp_path: Path, seconds: float, sending_s: float
) -> None:
    traffic = read_summary(tmp_path, seconds)

    assert traffic.compute_rates().sustained_rps == pytest.approx(1000 / sending_s)
    assert traffic.latency_s == {"mean": 0.3, "p50": 0.2, "p90": 0.5, "p99": 0.8}
    assert traffic.levels[0].rps == pytest.approx(993 / seconds)


@pytest.mark.parametrize(
    ("seconds", "users", "allocated", "expected"),
    [
        (50, (10, 10, 10), 10, (1000, 7, 50, False)),
        (50, (2, 12, 9), 12, (1000, 7, 50, False)),
        (50, (2, 13, 9), 13, (1000, 7, 50, True)),  # Fewer than 80% of the users are busy.
        (50, (2, 13, 9), 40, (1000, 7, 50, False)),  # They are taken from a larger pool.
        (50, (0, 13, 9), 40, (1000, 7, 50, True)),  # None was active during setup().
        (50, (2, 34, 33), 40, (1000, 7, 50, False)),
        (50, (2, 34, 34), 40, (1034, 41, 20, True)),  # Over 3 * (10 + 1) users hang for 30 s.
        (25, (2, 70, 70), 80, (1000, 7, 25, False)),  # That is too short for a graceful stop.
    ],
)
def test_idle_or_hung_users_make_the_rate_of_a_summary_uncertain(
    tmp_path: Path, seconds: int, users: tuple[int, ...], allocated: int, expected: object
) -> None:
    """In 50 s, 500 iterations of 1 s keep 10 users busy."""
    vus = dict(zip(("min", "max", "value"), users, strict=True))

    test = read_summary(
        tmp_path, seconds, vus=vus, vus_max={"max": allocated}, iteration_duration={"avg": 1000}
    )

    assert (test.requests, test.errors, test.duration_s, bool(test.rate_caveat)) == expected


@pytest.mark.parametrize("text", ["1700000002500", "1700000002500000", "2023-11-14T22:13:22.5Z"])
def test_each_time_format_of_k6_gives_the_same_time(text: str) -> None:
    assert parse_k6_time(text) == 1_700_000_002.5


def test_points_of_k6_include_dropped_iterations_but_not_the_setup(tmp_path: Path) -> None:
    """An iteration has two requests. In the middle 10 s, k6 sends 2 req/s and drops 8 req/s."""
    points = [("http_req_duration", -20, 5, "::setup"), ("dropped_iterations", 29, 900, "")]
    for second in range(30):
        points += [("http_req_duration", second, 0, "")] * 2 + [("iterations", second, 1, "")]
        points += [("dropped_iterations", second, 1, "")] * 4 * (10 <= second < 20)
    lines = [f"{name},{1_700_000_000 + s},{n},{group},200,/" for name, s, n, group in points]
    file = tmp_path / "k6.csv"
    file.write_text("\n".join(["metric_name,timestamp,metric_value,group,status,url", *lines]))

    traffic = read_traffic(file)

    assert (traffic.requests, traffic.dropped) == (60, 80)
    assert traffic.compute_rates()[:2] == (10, 10)


def test_rows_of_locust_that_differ_in_an_id_are_one_route(tmp_path: Path) -> None:
    file = tmp_path / "test_stats.csv"
    file.write_text(
        "Type,Name,Request Count,Failure Count,Average Content Size,Requests/s,50%,99%\n"
        "GET,/,200,4,900,4,30,70\n"
        "GET,/item/1,600,2,100,12,10,20\n"
        "GET,/item/2?x=y,200,3,500,4,10,20\n"
        ",Aggregated,1000,9,340,20,10,60\n"
    )

    traffic = read_traffic(file)

    assert traffic.routes == {
        "/item/*": {"share": 0.8, "size": 200, "latency": None, "errors": 5},
        "/": {"share": 0.2, "size": 900, "latency": {"p50": 0.03, "p99": 0.07}, "errors": 4},
    }
    assert (traffic.errors, traffic.duration_s, traffic.response_bytes) == (9, 50, 340)


def test_locust_counts_from_its_reset_and_only_the_totals(tmp_path: Path) -> None:
    lines = [
        "Timestamp,User Count,Type,Name,Total Request Count,Total Failure Count,"
        "Total Average Response Time,Total Average Content Size"
    ]
    for second, count in enumerate([10, 50, 90, 20, 40, 60, 80]):
        lines += [f"{second},5,GET,/a,{count // 2},0,9,9", f"{second},5,,Aggregated,{count},0,9,9"]
    file = tmp_path / "test_stats_history.csv"
    file.write_text("\n".join(lines))

    traffic = read_traffic(file)

    assert (traffic.counts, traffic.compute_rates().sustained_rps) == ([20] * 3, 20)


def test_points_of_k6_give_a_level_for_each_window_in_which_responses_end(tmp_path: Path) -> None:
    """For 24 s each, k6 gets 10 responses per second after 100 ms, and 20 after 900 ms."""
    ends = [(n / 10, 100) for n in range(240)] + [(24 + n / 20, 900) for n in range(470)]
    lines = [
        f"http_req_duration,{1_700_000_000_000 + round(1000 * s)},{ms},200,/" for s, ms in ends
    ]
    file = tmp_path / "k6.csv"
    file.write_text("\n".join(["metric_name,timestamp,metric_value,status,url", *lines]))

    levels = read_traffic(file).levels

    # The windows are 4 s long, and the last one is incomplete. Rounding can move one response.
    assert [each.rps for each in levels] == pytest.approx([10] * 6 + [20] * 5, abs=0.26)
    assert levels[-1].latency_s == pytest.approx({"mean": 0.9, "p50": 0.9, "p90": 0.9})
    assert find_saturation(levels).capacity_rps == pytest.approx(20, abs=0.26)


@pytest.mark.parametrize(
    ("levels", "capacity_rps"),
    [
        ([(10, 0.2, 0.2, 0), (20, 2, 0.3, 0)], None),  # Only the mean rises.
        ([(10, 0.2, 0.2, 2), (12, 2, 2, 24)], 12),
        ([(10, 0.2, 0.2, 20), (12, 2, 2, 24)], None),  # Those are hardly more users.
        ([(5, 0.2, 0.2, 0), (13, 3, 3, 0), (20, 2, 2, 0)], 20),  # 13 is below 70% of the best.
    ],
)
def test_capacity_is_that_of_the_best_levels_whose_mean_and_median_rise(
    levels: list[tuple[float, float, float, int]], capacity_rps: float | None
) -> None:
    found = find_saturation([LoadLevel(r, {"mean": a, "p50": b}, n) for r, a, b, n in levels])

    assert (found and found.capacity_rps) == capacity_rps


@pytest.mark.parametrize(
    ("busy", "allocated", "users", "duration_s"),
    [(9.6, 10, 10, 50.5), (9.4, 10, 0, 50), (10, 30, 0, 50)],
)
def test_users_are_a_closed_loop_if_all_that_exist_are_busy(
    tmp_path: Path, busy: float, allocated: int, users: int, duration_s: float
) -> None:
    test = read_summary(
        tmp_path,
        50.5,
        vus={"min": 10, "max": 10, "value": 10},
        vus_max={"max": allocated},
        iteration_duration={"avg": 1000 * busy * 50.5 / 500},
    )

    assert (test.levels[0].users, test.duration_s) == (users, pytest.approx(duration_s))


def test_iterations_that_busy_users_left_undone_are_no_load(tmp_path: Path) -> None:
    test = read_summary(
        tmp_path,
        50,
        vus={"min": 10, "max": 10, "value": 10},
        iteration_duration={"avg": 1000},
        dropped_iterations={"count": 300},
    )

    assert (test.dropped, bool(test.rate_caveat)) == (0, True)


def test_load_test_is_not_merged_with_an_access_log(tmp_path: Path) -> None:
    log = tmp_path / "access.log"
    log.write_text('::1 - - [20/Nov/2026:12:00:00 +0000] "GET / HTTP/1.1" 200 9 "-" "-"\n')
    assert read_traffic(log).requests == 1

    with pytest.raises(LogReadError):
        read_traffic([log, SATURATED])
