"""Detects whether a file is an access log, a load test result or a HAR file, and reads it.

Every kind of file becomes a `Traffic`, whose hints say what the file does not contain.
"""

from __future__ import annotations

import csv
import json
import os
import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace
from datetime import datetime
from pathlib import Path
from typing import Any

from netsim.importers.logs.columns import Reader
from netsim.importers.logs.formats import LogError, by_paths
from netsim.importers.logs.json_logs import fields_of
from netsim.importers.logs.load_test_summaries import k6_summary, locust
from netsim.importers.logs.reader import Log, read_log
from netsim.importers.logs.traffic import Traffic, traffic_of

#: The number of bytes at the start of a file from which its kind is detected.
FIRST = 4096


@dataclass(frozen=True, slots=True)
class Source:
    """A kind of file, with a pattern that matches its start and a function that reads it."""

    name: str
    begins: re.Pattern[bytes]
    read: Callable[[Path], Traffic]


def read_traffic(path: str | os.PathLike[str], form: str | None = None) -> Traffic:
    """Read the requests in an access log, load test result or HAR file.

    Args:
        path: The file.
        log_format: The format of an access log, as for `read_log`. By default, it is detected.

    Raises:
        LogError: The file cannot be read or has an unknown format.
    """
    place = Path(path)
    try:
        with place.open("rb") as file:
            first = file.read(FIRST).removeprefix(b"\xef\xbb\xbf")
        for source in SOURCES if form is None else ():
            if source.begins.match(first):
                return _read(source, place)
    except OSError as error:
        raise LogError(f"cannot read {path}: {(error.strerror or 'an error').lower()}") from None
    return traffic_of(read_log(path, form))


def _read(source: Source, path: Path) -> Traffic:
    try:
        return source.read(path)
    except (ValueError, TypeError, LookupError, AttributeError, ArithmeticError):
        raise LogError(
            f"{path} looks like {source.name}, but it is incomplete or has no requests: "
            "create it again and let the program finish"
        ) from None


def _har(path: Path) -> Traffic:
    """Read one page load from a HAR file, without cached and third-party requests."""
    entries = json.loads(path.read_text(encoding="utf-8-sig"))["log"]["entries"]
    hosts = [_host(one) for one in entries]
    own = [
        one for one, host in zip(entries, hosts, strict=True) if host == hosts[0] and not _kept(one)
    ]
    log = _requests("har", map(_with_size, own), len(own))
    if len(own) < len(entries):
        log.hints.append(f"cached and third-party requests were ignored: {len(entries) - len(own)}")
    return replace(log, start=0.0, step=1.0, counts=[], quiet=None)


def _host(entry: Any) -> str:
    return str(entry["request"]["url"]).partition("://")[2].partition("/")[0].rpartition("@")[2]


def _kept(entry: Any) -> bool:
    """Return whether a response came from the browser's cache."""
    return bool(entry.get("_fromCache") or (entry.get("cache") or {}).get("beforeRequest"))


def _with_size(entry: Any) -> Any:
    """Fill in a body size of -1, which browsers write if they did not measure it."""
    answer = entry["response"]
    if answer.get("bodySize", -1) < 0:
        size = answer.get("_transferSize") or (answer.get("content") or {}).get("size")
        return {**entry, "response": {**answer, "bodySize": size}}
    return entry


def _k6_csv(path: Path) -> Traffic:
    def rows() -> Iterator[Any]:
        with path.open(newline="", encoding="utf-8") as file:
            for row in csv.DictReader(file):
                stamp = row["timestamp"]
                # Unix time, with a precision that depends on K6_CSV_TIME_FORMAT.
                seconds = (
                    int(stamp) / 10 ** (len(stamp) - 10)
                    if stamp.isdigit()
                    else datetime.fromisoformat(stamp).timestamp()
                )
                yield {**row, "timestamp": seconds}

    return _requests("k6-csv", rows())


def _requests(program: str, objects: Iterable[Any], count: int | None = None) -> Traffic:
    """Summarize requests given as records. `count` is their total number, if known."""
    form = by_paths(program)
    fields, _ = fields_of(objects, form)
    if not fields:
        raise ValueError("no request")
    reader = Reader(form)
    columns = reader.read(fields)
    lines = len(columns.status) if count is None else count
    return traffic_of(
        Log(form, columns, list(reader.routes.names), lines, lines - len(columns.status))
    )


SOURCES = (
    Source(
        "a k6 summary",
        re.compile(
            rb'\s*\{\s*"(?:root_group|metrics|options|state|setup_data|config|metadata|results)"\s*:'
        ),
        k6_summary,
    ),
    Source("a k6 CSV file", re.compile(rb"metric_name,timestamp,metric_value"), _k6_csv),
    Source(
        "a Locust CSV file",
        re.compile(rb"Type,Name,Request Count,|Timestamp,User Count,Type,Name,"),
        locust,
    ),
    Source("a HAR file", re.compile(rb'\s*\{\s*"log"\s*:\s*\{'), _har),
)
