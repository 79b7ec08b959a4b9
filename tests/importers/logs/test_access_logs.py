"""Compares parsed logs of twelve real servers with the known timing of their requests."""

from __future__ import annotations

import json
from collections import defaultdict
from dataclasses import astuple
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from netsim.importers.logs.columns import get_timestamp_resolution_s
from netsim.importers.logs.formats import LogFormatError, LogReadError
from netsim.importers.logs.reader import AccessLog, read_log
from netsim.importers.logs.traffic import summarize_log
from tests.helpers import REPO_ROOT

RECORDED_LINES: dict[str, list[dict[str, Any]]] = defaultdict(list)
for text in (REPO_ROOT / "tests" / "data" / "logs" / "lines.jsonl").read_text().splitlines():
    line = json.loads(text)
    RECORDED_LINES[f"{line['program']}: {line['format']}"].append(line)
#: Recorded situations in which a connection was opened without a request.
NO_REQUEST = ("n", "n2")
#: Programs that start their clock only when the request header is complete.
STARTS_AFTER_HEADER = ("apache", "caddy", "squid", "traefik", "gunicorn", "morgan", "varnish")


def get_format_option(name: str) -> str | None:
    """Return the `--log-format` for a recorded log, or None if it is detected."""
    program, _, log_format = name.partition(": ")
    log_format = (
        log_format.rpartition("worker: ")[2]
        .rpartition("threads: ")[2]
        .removeprefix("varnishncsa -b: ")
    )
    if log_format.startswith(("httplog", "option httplog", "json")):
        return None
    plain = log_format.startswith(
        ("default", "combined", "common", "squid (", "varnishncsa (", "tiny", "dev")
    )
    return program if plain else f"{program}={log_format}"


def read_recorded_log(name: str, folder: Path) -> tuple[AccessLog, list[dict[str, Any]]]:
    (folder / "access.log").write_text(
        "".join(f"{item['line']}\n" for item in RECORDED_LINES[name])
    )
    log = read_log(folder / "access.log", get_format_option(name))
    lines = [item for item in RECORDED_LINES[name] if item["situation"] not in NO_REQUEST]
    assert log.unparsed_lines == 0
    assert len(log.columns.status) == len(lines)
    return log, lines


FORMAT_NAMES = [name for name in RECORDED_LINES if "standard error" not in name]


@pytest.mark.sample(every=3)
@pytest.mark.parametrize("name", FORMAT_NAMES)
def test_arrival_times_are_within_timestamp_resolution(name: str, tmp_path: Path) -> None:
    log, lines = read_recorded_log(name, tmp_path)
    program = name.partition(":")[0]
    exact = get_timestamp_resolution_s(log.log_format)
    hints = summarize_log(log).hints
    if np.isnan(exact):
        assert any("arrival times" in hint for hint in hints)
        return
    # An end timestamp without a duration is late by the response time, and a hint says so.
    late = log.log_format.program_info["stamp"] == "end" and "total" not in log.log_format.units
    assert late <= any("arrival times" in hint for hint in hints)
    for line, arrival, total in zip(
        lines, log.columns.arrival_s, log.columns.response_time_s, strict=True
    ):
        if line["arrival_s"] is None or (
            line["situation"] == "d3" and program in STARTS_AFTER_HEADER
        ):
            continue
        error = arrival - line["arrival_s"]
        if program == "lighttpd":  # Its timestamps can lag by one second.
            assert -exact - 1.2 < error, line
        else:
            assert -exact - 0.03 < error, line
        unknown = program == "morgan" and np.isnan(total)  # An aborted request.
        # gunicorn sees a request only when a worker picks it up.
        if not late and not unknown and program != "gunicorn":
            assert error < 0.05, line


#: Logs that record aborted requests. HAProxy does so only with abortonclose.
RECORDS_ABORTS = ("nginx: $msec", "caddy", "squid", "traefik", "envoy", "morgan")


@pytest.mark.parametrize("name", FORMAT_NAMES)
def test_aborted_requests_are_detected_or_a_hint_is_given(name: str, tmp_path: Path) -> None:
    log, lines = read_recorded_log(name, tmp_path)
    wrong = [
        line["situation"]
        for line, left in zip(lines, log.columns.is_aborted, strict=True)
        if left != (line["status"] == 0)
        and line["situation"] != "g5"  # The client left in the middle of the response.
    ]
    assert not wrong or name.startswith(RECORDS_ABORTS) is False
    assert not wrong or any("aborted" in hint for hint in summarize_log(log).hints)
    good = [
        left
        for line, left in zip(lines, log.columns.is_aborted, strict=True)
        if line["situation"] == "k2"
    ]
    assert not any(good), "a successful WebSocket was counted as aborted"


def test_default_format_is_detected_and_bad_lines_are_counted(tmp_path: Path) -> None:
    for name in (
        "haproxy: option httplog",
        "envoy: default",
        "traefik: common (default)",
        "traefik: json",
    ):
        lines = [item["line"] for item in RECORDED_LINES[name]]
        (tmp_path / "x.log").write_text(
            "\n".join([*lines, "no access log", '{"half": ', lines[0][:50]]) + "\n"
        )
        log = read_log(tmp_path / "x.log")
        assert log.log_format.program.startswith(name.partition(":")[0])
        assert (log.line_count, log.unparsed_lines) == (len(lines) + 3, 3)


def test_file_that_is_not_a_log_raises_log_error(tmp_path: Path) -> None:
    (tmp_path / "x.log").write_text("hello\nworld\n")
    with pytest.raises(LogReadError, match="--log-format"):
        read_log(tmp_path / "x.log")
    with pytest.raises(LogFormatError, match="ngin .* nginx, haproxy"):
        read_log(tmp_path / "x.log", "ngin=$msec")
    (tmp_path / "x.log").write_text("")
    with pytest.raises(LogReadError):
        read_log(tmp_path / "x.log")


@pytest.mark.full
def test_parallel_reading_equals_serial_reading(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Use small blocks, and prefix each line as `docker service logs` does."""
    lines = [
        item["line"] for name in ("traefik: common (default)",) for item in RECORDED_LINES[name]
    ]
    (tmp_path / "a.log").write_text(
        "".join(f"shop_proxy.1.x7k2@worker-1    | {line}\n" for line in lines)
    )
    alone = read_log(tmp_path / "a.log")
    monkeypatch.setattr("netsim.importers.logs.reader.READ_BLOCK_BYTES", 1000)
    monkeypatch.setattr("netsim.importers.logs.reader.PARALLEL_READ_THRESHOLD_BYTES", 0)
    monkeypatch.setattr("netsim.importers.logs.reader.count_usable_cores", lambda: 2)
    several = read_log(tmp_path / "a.log")
    assert (several.routes, several.line_count, several.unparsed_lines) == (
        alone.routes,
        len(lines),
        0,
    )
    for name in ("arrival_s", "route", "status"):
        assert getattr(several.columns, name).tolist() == getattr(alone.columns, name).tolist()


@pytest.mark.parametrize("name", FORMAT_NAMES)
def test_log_that_was_saved_on_windows_has_the_same_requests(name: str, tmp_path: Path) -> None:
    expected, _ = read_recorded_log(name, tmp_path)
    file = tmp_path / "access.log"
    file.write_text(file.read_text("utf-8"), encoding="utf-8-sig", newline="\r\n")

    log = read_log(file, get_format_option(name))

    np.testing.assert_equal(astuple(log.columns), astuple(expected.columns))
