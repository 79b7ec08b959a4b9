"""Tests of the fields and the summary of hand-written logs."""

from __future__ import annotations

import json
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from netsim.importers.logs import reader, traffic
from netsim.importers.logs.formats import LogFormatError, LogReadError, compile_log_format
from netsim.importers.logs.sources import read_traffic
from netsim.importers.logs.traffic import Traffic, describe_sizes

FORMAT = "nginx=$msec $request_time $host $uri $status $body_bytes_sent"
NOON_S = datetime(2026, 11, 20, 12, tzinfo=UTC).timestamp()


def format_line(
    arrival_s: float, time_s: float = 0.25, path: str = "/", status: int = 200, size: int = 9
) -> str:
    return f"{NOON_S + arrival_s + time_s:.3f} {time_s} shop.example {path} {status} {size}"


def write_log(folder: Path, lines: list[str], name: str = "access.log") -> Path:
    (folder / name).write_text("\n".join(lines))
    return folder / name


@pytest.mark.parametrize(
    ("log_format", "line"),
    [
        ("nginx=$time_local $request_time $uri", "20/Nov/2026:17:30:02 +0530 2.000 /a"),
        ("nginx=$time_iso8601 $request_time $request_uri", "2026-11-20T08:30:02-03:30 2.000 /a?b"),
        ("haproxy=%tr %Ta %HP", "20/Nov/2026:12:00:00.000 2000 /a"),
        ("apache=%t %{ms}T %U", "[20/Nov/2026:12:00:00 +0000] 2000 /a"),
        ("apache=%{sec}t.%{msec_frac}t %{ms}T %D %U", f"{NOON_S:.3f} 1999 2000000 /a"),
        (
            "lighttpd=%t %{begin:msec}t %D %U",
            f"[20/Nov/2026:12:00:09 +0000] {NOON_S:.0f}000 2000000 /a",
        ),
        ("gunicorn=%(t)s %(L)s %(U)s", "[20/Nov/2026:12:00:02 +0000] 2.000 /a"),
        ("gunicorn=%(t)s %(M)s %(U)s", "[20/Nov/2026:12:00:02 +0000] 2000 /a"),
        ("envoy=%START_TIME% %DURATION% %REQ(:PATH)%", "2026-11-20T12:00:00.000Z 2000 /a"),
        ("squid=%ts.%03tu %tr %rm %ru", f"{NOON_S + 2:.3f} 2000 GET http://shop/a"),
        ("morgan=:date[iso] :total-time :url", "2026-11-20T12:00:02.000Z 2000.0 /a"),
    ],
)
def test_request_of_two_seconds_at_noon_is_read_in_a_custom_format(
    log_format: str, line: str, tmp_path: Path
) -> None:
    log = reader.read_log(write_log(tmp_path, [line]), log_format)

    assert (*log.columns.arrival_s, *log.columns.response_time_s, *log.routes) == (NOON_S, 2, "/a")


@pytest.mark.parametrize(
    ("log_format", "error"),
    [("nginx=$remote_addr", LogFormatError), ("caddy=us", LogFormatError), (FORMAT, LogReadError)],
)
def test_unusable_format_is_an_error(log_format: str, error: Any, tmp_path: Path) -> None:
    with pytest.raises(error):
        read_traffic(write_log(tmp_path, ["no request"]), log_format)


def test_lines_are_counted_across_blocks(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(reader, "READ_BLOCK_BYTES", 30)
    lines = [format_line(0, path="/a"), "x" * 70, format_line(1, path="/b"), format_line(2)]

    log = reader.read_log(write_log(tmp_path, lines), FORMAT)

    assert (log.line_count, log.unparsed_lines) == (4, 1)
    assert [log.routes[each] for each in log.columns.route] == ["/a", "/b", "/"]


def test_only_served_requests_have_a_time_and_a_size(tmp_path: Path) -> None:
    unserved = [500] * 2 + [429] * 3 + [499] * 4 + [101]
    lines = [format_line(n, 9, "/item/7", status, 1) for n, status in enumerate(unserved)]
    lines += [format_line(10 + n, 0.5, f"/item/{n}", 404, 100) for n in range(5)]
    lines += [format_line(15 + n, 0.25, f"/u/{x}", 200, 300) for n, x in enumerate("abcde")]

    log = read_traffic(write_log(tmp_path, lines), FORMAT)

    assert (log.requests, log.errors, log.rejected, log.aborted, log.streams) == (20, 2, 3, 4, 1)
    assert (log.response_bytes, log.duration_s, log.are_backends_hosts) == (200, 20, True)
    assert log.latency_s == {"mean": 0.375, "p50": 0.375, "p90": 0.5, "p99": 0.5}
    assert {
        name: (each["share"], each["size"], each["latency"]["p50"], each["errors"])
        for name, each in log.routes.items()
    } == {"/item/*": (0.75, 100, 0.5, 2), "/u/*": (0.25, 300, 0.25, 0)}
    assert (log.busiest["shop.example"].requests, len(log.busiest[""].times_s)) == (20, 10)


def test_long_log_is_counted_in_longer_steps(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Of 400 s with 1 req/s, one minute has four more req/s, which are slower."""
    monkeypatch.setattr(traffic, "MAX_REQUEST_COUNT_TIME_BUCKETS", 100)
    lines = [format_line(n) for n in range(400)] + [format_line(n, 2) for n in range(100, 160)] * 4

    log = read_traffic(write_log(tmp_path, lines), FORMAT)

    assert (log.step_s, log.busiest[""].requests) == (4, 300)
    assert log.compute_rates() == pytest.approx((5, 60, 639 / 399, 5))
    assert log.low_load_latency_s["p99"] == 0.25


def test_peak_is_the_highest_rate_over_ten_seconds() -> None:
    counts = [200] * 50 + [260] * 2 + [200] * 50
    log = Traffic("nginx", sum(counts), 1, 0, 0, 0, 0, step_s=2, counts=counts)

    assert log.compute_rates().peak_rps == (2 * 260 + 3 * 200) / 10


def test_busiest_hour_is_the_load_however_few_of_the_requests_it_has() -> None:
    """A tenth of the requests would take the long plateau of 1.5 req/s."""
    counts = [600] * 400 + [1800] * 6 + [600] * 400 + [900] * 200
    log = Traffic("nginx", sum(counts), 1, 0, 0, 0, 0, step_s=600, counts=counts)

    assert log.compute_rates()[:2] == (3, 3600)


@pytest.mark.parametrize(("earlier_s", "counted"), [(7100, 3), (7300, 4)])
def test_recording_keeps_the_counts_of_a_log_that_covers_over_two_hours(
    earlier_s: int, counted: int, tmp_path: Path
) -> None:
    old = write_log(tmp_path, [format_line(-earlier_s)], "old.log")
    new = write_log(tmp_path, [format_line(n) for n in range(3)])

    log = read_traffic([old, new], FORMAT, (NOON_S, NOON_S + 3))

    assert (log.requests, log.ignored, sum(log.counts)) == (3, {"earlier": 1}, counted)


def test_sizes_are_a_distribution_only_if_they_vary_by_over_5_percent() -> None:
    assert describe_sizes(np.array([960.0, 1040.0])) is None
    assert describe_sizes(np.array([940.0, 1060.0])) is not None


def test_har_falls_back_to_the_transferred_and_then_the_decoded_size(tmp_path: Path) -> None:
    responses = [
        {"bodySize": 100, "_transferSize": 9000},
        {"bodySize": -1, "_transferSize": 400, "content": {"size": 9000}},
        {"bodySize": -1, "content": {"size": 1600}},
    ]
    base = {"startedDateTime": "2026-11-20T12:00:00Z", "request": {"url": "http://shop/"}}
    entries = [base | {"response": {"status": 200, **each}} for each in responses]
    cached = entries[0] | {"cache": {"beforeRequest": {"hitCount": 1}}}
    (tmp_path / "a.har").write_text(json.dumps({"log": {"entries": [*entries, cached]}}))

    assert read_traffic(tmp_path / "a.har").response_bytes == 700


@pytest.mark.parametrize(
    ("log_format", "line", "times_s"),
    [
        ("haproxy=%tr %TR/%Tw/%Tc/%Ta %HP", "20/Nov/2026:12:00:00.250 3/50/7/900 /", (0.25, 0.9)),
        # nginx logs a time for each backend that it tried.
        ('nginx=$msec $request_time "$upstream_response_time" $uri',
         f'{NOON_S + 2:.3f} 1.500 "0.200, 0.500" /', (0.5, 1.5)),
        ('nginx=$msec $request_time "$upstream_response_time" $uri',
         f'{NOON_S + 2:.3f} 1.500 "-" /', (0.5, 1.5)),
        ("nginx=$time_local $uri", "20/Nov/2026:14:00:03 +0200 /", (3, np.nan)),
    ],
)  # fmt: skip
def test_line_gives_the_arrival_and_the_response_time(
    log_format: str, line: str, times_s: tuple[float, float], tmp_path: Path
) -> None:
    columns = reader.read_log(write_log(tmp_path, [line]), log_format).columns

    found_s = (*(columns.arrival_s - NOON_S), *columns.response_time_s)
    assert found_s == pytest.approx(times_s, abs=1e-6, nan_ok=True)


@pytest.mark.parametrize(
    ("fields", "missing"),
    [
        ("$time_local", ["$msec and $request_time", "$request_time"]),
        ("$msec", ["$msec and $request_time", "$request_time"]),
        ("$time_local $request_time $upstream_response_time", ["$msec and $request_time"]),
        ("$msec $request_time", []),
    ],
)
def test_hints_name_the_fields_that_a_format_lacks(fields: str, missing: list[str]) -> None:
    hints = traffic.list_hints_for_missing_log_fields(compile_log_format("nginx", f"{fields} $uri"))

    assert [each.partition(": add ")[2] for each in hints if ": add " in each] == missing


def test_only_the_time_that_no_file_covers_is_left_out(tmp_path: Path) -> None:
    """The second file lies inside the first, and the third starts 900 s after that one ends."""
    spans = {"a": (0, 100), "b": (10, 20), "c": (1000, 1050)}
    files = [write_log(tmp_path, [*map(format_line, x)], name) for name, x in spans.items()]

    assert len(read_traffic(files, FORMAT).counts) == 151


def test_sizes_are_lognormal_if_percentiles_would_miss_their_mean() -> None:
    assert list(describe_sizes(np.arange(100.0, 900))) == ["percentiles"]
    # The mean is 200, and the standard deviation is 100 * sqrt(9999).
    sizes = np.array([100.0] * 9999 + [1_000_100])
    assert describe_sizes(sizes)["lognormal"]["cv"] == 50
