"""Files that tell of requests, whoever wrote them: access logs of servers, and what load tests and browsers saw.

Each kind is a row of `SOURCES`, and is recognised by how its files begin. All of them become the same `Traffic`, which says what it does not know.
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

#: By so much of its beginning a file is recognised (bytes).
FIRST = 4096


@dataclass(frozen=True, slots=True)
class Source:
    """A kind of file. ``begins``: found in the beginning of its files and of no others; ``read`` fails at what is no whole file of that kind."""

    name: str
    begins: re.Pattern[bytes]
    read: Callable[[Path], Traffic]


def read_traffic(path: str | os.PathLike[str], form: str | None = None) -> Traffic:
    """The requests that a file tells of. ``form``: it is an access log, and this its format, see `read_log`. Raises `LogError`."""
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
            f"{path} begins like {source.name}, but is not a whole one, or has no request: write it again, and let the program end by itself"
        ) from None


def _har(path: Path) -> Traffic:
    """One visit: what a page asks for, without what other hosts or the browser's own memory answered."""
    entries = json.loads(path.read_text(encoding="utf-8-sig"))["log"]["entries"]
    hosts = [_host(one) for one in entries]
    own = [
        one for one, host in zip(entries, hosts, strict=True) if host == hosts[0] and not _kept(one)
    ]
    log = _requests("har", map(_with_size, own), len(own))
    if len(own) < len(entries):
        log.hints.append(f"{len(entries) - len(own)} requests are left out, which others answered")
    return replace(log, start=0.0, step=1.0, counts=[], quiet=None)


def _host(entry: Any) -> str:
    return str(entry["request"]["url"]).partition("://")[2].partition("/")[0].rpartition("@")[2]


def _kept(entry: Any) -> bool:
    """Whether the browser had it already."""
    return bool(entry.get("_fromCache") or (entry.get("cache") or {}).get("beforeRequest"))


def _with_size(entry: Any) -> Any:
    """Browsers write -1 for what they did not count; then the text is what came, if nothing packed it."""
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
                seconds = (  # since 1970, with as many digits as K6_CSV_TIME_FORMAT has
                    int(stamp) / 10 ** (len(stamp) - 10)
                    if stamp.isdigit()
                    else datetime.fromisoformat(stamp).timestamp()
                )
                yield {**row, "timestamp": seconds}

    return _requests("k6-csv", rows())


def _requests(program: str, objects: Iterable[Any], count: int | None = None) -> Traffic:
    """Requests that are no lines of a log, but objects. ``count``: how many there are, where that is known."""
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
        "a summary of k6",
        re.compile(
            rb'\s*\{\s*"(?:root_group|metrics|options|state|setup_data|config|metadata|results)"\s*:'
        ),
        k6_summary,
    ),
    Source("k6's --out csv", re.compile(rb"metric_name,timestamp,metric_value"), _k6_csv),
    Source(
        "a table of Locust's --csv",
        re.compile(rb"Type,Name,Request Count,|Timestamp,User Count,Type,Name,"),
        locust,
    ),
    Source("a HAR file", re.compile(rb'\s*\{\s*"log"\s*:\s*\{'), _har),
)
