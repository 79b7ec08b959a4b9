"""Lines that twelve programs wrote, beside what truly happened: one request at a time, with known delays."""

from __future__ import annotations

import json
import re
import time
from collections import defaultdict
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from netsim.importers.logs.columns import resolution
from netsim.importers.logs.fast_reader import split
from netsim.importers.logs.formats import LogError
from netsim.importers.logs.reader import Log, read_log
from netsim.importers.logs.traffic import traffic_of
from tests.helpers import ROOT

RECORDED: dict[str, list[dict[str, Any]]] = defaultdict(list)
for text in (ROOT / "tests" / "data" / "logs" / "lines.jsonl").read_text().splitlines():
    line = json.loads(text)
    RECORDED[f"{line['program']}: {line['format']}"].append(line)
#: Connections without a request are no requests.
NO_REQUEST = ("n", "n2")
#: A head that came in two parts, a second apart: these programs see the request when it is whole.
SEES_WHOLE_HEADS = ("apache", "caddy", "squid", "traefik", "gunicorn", "morgan", "varnish")


def form_of(name: str) -> str | None:
    """What to tell of a format beside its lines."""
    program, _, form = name.partition(": ")
    form = (
        form.rpartition("worker: ")[2].rpartition("threads: ")[2].removeprefix("varnishncsa -b: ")
    )
    if form.startswith(("httplog", "option httplog", "json")):
        return None
    plain = form.startswith(
        ("default", "combined", "common", "squid (", "varnishncsa (", "tiny", "dev")
    )
    return program if plain else f"{program}={form}"


def log_of(name: str, folder: Path) -> tuple[Log, list[dict[str, Any]]]:
    (folder / "access.log").write_text("".join(f"{one['line']}\n" for one in RECORDED[name]))
    log = read_log(folder / "access.log", form_of(name))
    lines = [one for one in RECORDED[name] if one["situation"] not in NO_REQUEST]
    assert log.broken == 0
    assert len(log.columns.status) == len(lines)
    return log, lines


NAMES = [name for name in RECORDED if "standard error" not in name]


@pytest.mark.parametrize("name", NAMES)
def test_arrivals_are_right_within_the_stamp(name: str, tmp_path: Path) -> None:
    log, lines = log_of(name, tmp_path)
    program, exact = name.partition(":")[0], resolution(log.form)
    hints = traffic_of(log).hints
    if np.isnan(exact):
        assert any("when exactly a request arrived" in hint for hint in hints)
        return
    # An end without a duration is late by the whole answer, and the import says so.
    late = log.form.facts["stamp"] == "end" and "total" not in log.form.units
    assert late <= any("when exactly a request arrived" in hint for hint in hints)
    for line, arrival, total in zip(lines, log.columns.arrival, log.columns.total, strict=True):
        if line["arrival_s"] is None or (line["situation"] == "d3" and program in SEES_WHOLE_HEADS):
            continue
        error = arrival - line["arrival_s"]
        if program == "lighttpd":  # its stamps may lie one second behind
            assert -exact - 1.2 < error, line
        else:
            assert -exact - 0.03 < error, line
        unknown = program == "morgan" and np.isnan(total)  # of clients that gave up
        if (
            not late and not unknown and program != "gunicorn"
        ):  # which sees a request when it begins to work on it
            assert error < 0.05, line


def test_the_queue_of_haproxy_is_no_work_of_the_back_end(tmp_path: Path) -> None:
    waited = 0.0
    for name in (
        "haproxy: option httplog",
        next(name for name in NAMES if name.startswith("haproxy: httplog +")),
    ):
        log, lines = log_of(name, tmp_path)
        for k, line in enumerate(lines):
            if line["situation"] == "h":  # 20 at once, one at a time, 50 ms each
                assert log.columns.backend[k] == pytest.approx(0.05, abs=0.02)
                assert log.columns.queue[k] == pytest.approx(line["queue_s"], abs=0.02)
                waited += line["queue_s"]
    assert waited > 0.05


#: Where the log can tell that a client gave up; haproxy can with abortonclose alone.
TELL = ("nginx: $msec", "caddy", "squid", "traefik", "envoy", "morgan")


@pytest.mark.parametrize("name", NAMES)
def test_clients_that_gave_up_are_counted_or_the_switch_is_named(name: str, tmp_path: Path) -> None:
    log, lines = log_of(name, tmp_path)
    wrong = [
        line["situation"]
        for line, left in zip(lines, log.columns.left, strict=True)
        if left != (line["status"] == 0)
        and line["situation"] != "g5"  # it left in the middle of an answer
    ]
    assert not wrong or name.startswith(TELL) is False
    assert not wrong or any(
        "whether the client gave up: switch on" in hint for hint in traffic_of(log).hints
    )
    good = [
        left
        for line, left in zip(lines, log.columns.left, strict=True)
        if line["situation"] == "k2"
    ]
    assert not any(good), "a WebSocket that went well"


def test_usual_lines_are_recognised_and_broken_ones_counted(tmp_path: Path) -> None:
    for name in (
        "haproxy: option httplog",
        "envoy: default",
        "traefik: common (default)",
        "traefik: json",
    ):
        lines = [one["line"] for one in RECORDED[name]]
        (tmp_path / "x.log").write_text(
            "\n".join([*lines, "no access log", '{"half": ', lines[0][:50]]) + "\n"
        )
        log = read_log(tmp_path / "x.log")
        assert log.form.program.startswith(name.partition(":")[0])
        assert (log.lines, log.broken) == (len(lines) + 3, 3)


def test_what_is_no_log_is_told(tmp_path: Path) -> None:
    (tmp_path / "x.log").write_text("hello\nworld\n")
    with pytest.raises(LogError, match="x.log is in none of the formats"):
        read_log(tmp_path / "x.log")
    with pytest.raises(LogError, match="expected one of nginx, haproxy, .*, got ngin"):
        read_log(tmp_path / "x.log", "ngin=$msec")
    (tmp_path / "x.log").write_text("")
    with pytest.raises(LogError):
        read_log(tmp_path / "x.log")


def test_several_processes_read_the_same(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Small blocks, each with routes of its own, and before each line what `docker service logs` writes there."""
    lines = [one["line"] for name in ("traefik: common (default)",) for one in RECORDED[name]]
    (tmp_path / "a.log").write_text(
        "".join(f"shop_proxy.1.x7k2@worker-1    | {line}\n" for line in lines)
    )
    alone = read_log(tmp_path / "a.log")
    monkeypatch.setattr("netsim.importers.logs.reader.BLOCK", 1000)
    monkeypatch.setattr("netsim.importers.logs.reader.LARGE", 0)
    monkeypatch.setattr("netsim.importers.logs.reader.usable_cores", lambda: 2)
    several = read_log(tmp_path / "a.log")
    assert (several.routes, several.lines, several.broken) == (alone.routes, len(lines), 0)
    for name in ("arrival", "route", "status"):
        assert getattr(several.columns, name).tolist() == getattr(alone.columns, name).tolist()


@pytest.mark.parametrize("name", NAMES)
def test_columns_are_what_the_pattern_finds(
    name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Real lines, as they are and with one that was cut, read by pandas and by the pattern."""
    form = form_of(name)
    lines = [f"{one['line']}\n" for one in RECORDED[name]]
    quick = 0
    for k, text in enumerate(
        ("".join(lines), "".join([*lines, lines[0][: len(lines[0]) // 2], "\n"]))
    ):
        (tmp_path / f"{k}.log").write_text(text)
        with monkeypatch.context() as patch:
            found = read_log(tmp_path / f"{k}.log", form)
            patch.setattr("netsim.importers.logs.reader.split", lambda *_: None)
            wanted = read_log(tmp_path / f"{k}.log", form)
        assert (found.lines, found.broken) == (wanted.lines, wanted.broken)
        for column in wanted.columns.__slots__:
            if column != "route":
                np.testing.assert_allclose(
                    getattr(found.columns, column),
                    getattr(wanted.columns, column),
                    rtol=0,
                    atol=1e-6,
                )
        assert [found.routes[k] for k in found.columns.route] == [
            wanted.routes[k] for k in wanted.columns.route
        ]
        quick += split(text.encode(), found.form) is not None
    assert quick or not re.match("(nginx|apache|gunicorn): (combined|common|default)", name)


def test_a_gigabyte_takes_less_than_a_minute(tmp_path: Path) -> None:
    """Two cores have two minutes of processor time in that. Python takes some 30 s to split a gigabyte of lines into words, whatever else the machine
    does, and reading it takes about as long: three times that would still do."""
    rng = np.random.default_rng(1)
    count = 100_000
    times, took = 1797751855 + np.cumsum(rng.exponential(5e-4, count)), rng.exponential(0.03, count)
    numbers = rng.integers(0, 4000, count)
    lines = [
        f'203.0.113.9 - - {at:.3f} {s:.3f} "GET /item/{k}?from=mail HTTP/1.1" 200 {9 * k} "-" "Mozilla/5.0 (X11; Linux x86_64)"\n'
        for at, s, k in zip(times, took, numbers, strict=True)
    ]
    text = "".join(lines)
    (tmp_path / "access.log").write_text(text)
    form = 'nginx=$remote_addr - - $msec $request_time "$request" $status $body_bytes_sent "$http_referer" "$http_user_agent"'
    (tmp_path / "first.log").write_text(lines[0])
    read_log(tmp_path / "first.log", form)  # loads pandas
    begun = time.process_time()
    log = read_log(tmp_path / "access.log", form)
    read = time.process_time()
    words = [line.split(b" ") for line in text.encode().splitlines()]
    split_s = time.process_time() - read
    assert len(log.columns.status) == len(words) == count
    assert read - begun < 3 * split_s
