"""A log's units are read or refused, and what Docker adds to its lines is removed."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from netsim.importers.logs.columns import get_timestamp_resolution_s, parse_numbers
from netsim.importers.logs.formats import LogReadError
from netsim.importers.logs.reader import AccessLog, read_log

#: Caddy 2.11.2 logged one request with each `time_format` and `duration_format`.
END_S, DURATION_S = 1798818243.405, 0.031160144
TIMES = {
    "unix_seconds_float": 1798818243.4051352,
    "unix_milli_float": 1798818243405.4763,
    "unix_nano": 1798818243405571991,
    "iso8601": "2027-01-01T15:44:03.405Z",
    "rfc3339": "2027-01-01T15:44:03Z",
    "rfc3339_nano": "2027-01-01T15:44:03.405788836Z",
    "wall": "2027/01/01 15:44:03",
    "wall_milli": "2027/01/01 15:44:03.405",
    "wall_nano": "2027/01/01 15:44:03.406010371",
    "common_log": "01/Jan/2027:15:44:03 +0000",
}
DURATIONS = {"s": DURATION_S, "ms": 31, "ns": 31160144, "string": "31.160144ms"}
CONSOLE_LINE = (
    "2027/01/01 15:44:03.405\t\x1b[34mINFO\x1b[0m\thttp.log.access.log0\thandled request\t"
    '{"request": {"method": "GET", "uri": "/item/1"}, "duration": 0.031160144, "status": 200}'
)
#: Granian 3.0.0 logged this for a request that was sent at 15:43:34.68.
GRANIAN_LINE = '[2027-01-01 15:43:34 +0000] 127.0.0.1 - "GET /slow HTTP/1.1" 200 1502.506'
DOCKER_TIME = "2027-01-01T15:43:36.211654749Z"


def format_caddy_line(time: object = END_S, duration: object = DURATION_S) -> str:
    request = {"method": "GET", "uri": "/item/1"}
    return json.dumps({"ts": time, "request": request, "duration": duration, "status": 200})


def read_lines(folder: Path, *lines: str, log_format: str | None = None) -> AccessLog:
    (folder / "access.log").write_text("".join(f"{line}\n" for line in lines))
    return read_log(folder / "access.log", log_format)


@pytest.mark.parametrize("name", TIMES)
def test_each_time_format_of_caddy_gives_the_same_arrival(name: str, tmp_path: Path) -> None:
    log = read_lines(tmp_path, format_caddy_line(time=TIMES[name]))

    is_coarse = name in ("rfc3339", "wall", "common_log")
    end_s = int(END_S) if is_coarse else END_S
    assert log.columns.arrival_s[0] == pytest.approx(end_s - DURATION_S, abs=0.002)
    assert get_timestamp_resolution_s(log.log_format) == (1 if is_coarse else 0.001)


@pytest.mark.parametrize(
    "line", [*(format_caddy_line(duration=each) for each in DURATIONS.values()), CONSOLE_LINE]
)
def test_each_duration_format_of_caddy_gives_the_same_time(line: str, tmp_path: Path) -> None:
    log = read_lines(tmp_path, line)

    assert log.columns.response_time_s[0] == pytest.approx(DURATION_S, abs=0.0005)


def test_ambiguous_duration_needs_its_unit(tmp_path: Path) -> None:
    line = format_caddy_line(duration=40_000)

    with pytest.raises(LogReadError, match="caddy=ns"):
        read_lines(tmp_path, line)
    log = read_lines(tmp_path, line, log_format="caddy=ns")

    assert log.columns.response_time_s[0] == pytest.approx(40e-6)


@pytest.mark.parametrize(
    "fields", [{"time": "Jan  1 15:44:03"}, {"duration": "slow"}, {"duration": "31 ms"}]
)
def test_unknown_format_is_refused(fields: dict[str, str], tmp_path: Path) -> None:
    with pytest.raises(LogReadError):
        read_lines(tmp_path, format_caddy_line(**fields))


@pytest.mark.parametrize(
    "line",
    [
        GRANIAN_LINE,
        f"shop_web.1.k2x@node-1    | {GRANIAN_LINE}",
        f"{DOCKER_TIME} shop_web.1.k2x@node-1    | {GRANIAN_LINE}",
        f"web-1  | {GRANIAN_LINE}",
        f"web-1  | {DOCKER_TIME} {GRANIAN_LINE}",
        f"{DOCKER_TIME} {GRANIAN_LINE}",
        json.dumps({"log": f"{GRANIAN_LINE}\n", "stream": "stdout"}, separators=(",", ":")),
    ],
)
def test_line_is_found_in_each_output_of_docker(line: str, tmp_path: Path) -> None:
    log = read_lines(tmp_path, line, line)

    assert (log.log_format.program, log.unparsed_lines) == ("granian", 0)
    assert log.columns.arrival_s.tolist() == [1798818214] * 2
    assert log.columns.response_time_s[0] == pytest.approx(1.502506)


def test_infinity_is_a_missing_number() -> None:
    numbers = parse_numbers([b"inf", b"-", b"2"])

    assert str(numbers.tolist()) == "[nan, nan, 2.0]"
