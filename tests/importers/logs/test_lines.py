"""Compares parsed logs of twelve real servers with the known timing of their requests."""

from __future__ import annotations

import json
import re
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
#: Recorded situations in which a connection was opened without a request.
NO_REQUEST = ("n", "n2")
#: Programs that start their clock only when the request header is complete.
SEES_WHOLE_HEADS = ("apache", "caddy", "squid", "traefik", "gunicorn", "morgan", "varnish")


def form_of(name: str) -> str | None:
    """Return the `--log-format` for a recorded log, or None if it is detected."""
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
        assert any("arrival times" in hint for hint in hints)
        return
    # An end timestamp without a duration is late by the response time, and a hint says so.
    late = log.form.facts["stamp"] == "end" and "total" not in log.form.units
    assert late <= any("arrival times" in hint for hint in hints)
    for line, arrival, total in zip(lines, log.columns.arrival, log.columns.total, strict=True):
        if line["arrival_s"] is None or (line["situation"] == "d3" and program in SEES_WHOLE_HEADS):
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


def test_the_queue_of_haproxy_is_no_work_of_the_back_end(tmp_path: Path) -> None:
    waited = 0.0
    for name in (
        "haproxy: option httplog",
        next(name for name in NAMES if name.startswith("haproxy: httplog +")),
    ):
        log, lines = log_of(name, tmp_path)
        for k, line in enumerate(lines):
            # 20 concurrent requests, served one at a time in 50 ms each.
            if line["situation"] == "h":
                assert log.columns.backend[k] == pytest.approx(0.05, abs=0.02)
                assert log.columns.queue[k] == pytest.approx(line["queue_s"], abs=0.02)
                waited += line["queue_s"]
    assert waited > 0.05


#: Logs that record aborted requests. HAProxy does so only with abortonclose.
TELL = ("nginx: $msec", "caddy", "squid", "traefik", "envoy", "morgan")


@pytest.mark.parametrize("name", NAMES)
def test_clients_that_gave_up_are_counted_or_the_switch_is_named(name: str, tmp_path: Path) -> None:
    log, lines = log_of(name, tmp_path)
    wrong = [
        line["situation"]
        for line, left in zip(lines, log.columns.left, strict=True)
        if left != (line["status"] == 0)
        and line["situation"] != "g5"  # The client left in the middle of the response.
    ]
    assert not wrong or name.startswith(TELL) is False
    assert not wrong or any("aborted" in hint for hint in traffic_of(log).hints)
    good = [
        left
        for line, left in zip(lines, log.columns.left, strict=True)
        if line["situation"] == "k2"
    ]
    assert not any(good), "a successful WebSocket was counted as aborted"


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
    with pytest.raises(LogError, match="--log-format"):
        read_log(tmp_path / "x.log")
    with pytest.raises(LogError, match="ngin .* nginx, haproxy"):
        read_log(tmp_path / "x.log", "ngin=$msec")
    (tmp_path / "x.log").write_text("")
    with pytest.raises(LogError):
        read_log(tmp_path / "x.log")


def test_several_processes_read_the_same(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Use small blocks, and prefix each line as `docker service logs` does."""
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
    """Read real lines with both parsers, with and without a truncated line at the end."""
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
