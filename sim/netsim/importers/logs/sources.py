"""Detects whether a file is an access log, a load test result or a HAR file, and reads it.

Every kind of file becomes a `Traffic`, whose hints say what the file does not contain.
"""

from __future__ import annotations

import csv
import io
import json
import os
import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace
from datetime import datetime
from pathlib import Path
from typing import Any

from netsim.importers.logs.columns import LogFieldParser
from netsim.importers.logs.formats import LogReadError, build_json_format
from netsim.importers.logs.json_logs import extract_json_fields
from netsim.importers.logs.load_test_summaries import (
    add_dropped_k6_iterations,
    read_k6_summary,
    read_locust_tables,
)
from netsim.importers.logs.reader import AccessLog, open_log, read_log
from netsim.importers.logs.traffic import Traffic, summarize_log
from netsim.scenario.validation.file_kind import K6_SCRIPT_HELP, K6_SCRIPT_PATTERN

#: The number of bytes at the start of a file from which its kind is detected.
FILE_KIND_DETECTION_BYTES = 4096


@dataclass(frozen=True, slots=True)
class TrafficFileKind:
    """A supported type of traffic file, such as a k6 summary or a HAR file.

    `header_pattern` recognizes the type from the first bytes of a file, and `read` parses it.
    """

    name: str
    header_pattern: re.Pattern[bytes]
    read: Callable[[Path], Traffic]


def read_traffic(
    path: str | os.PathLike[str],
    log_format: str | None = None,
    period: tuple[float, float] | None = None,
) -> Traffic:
    """Read the requests in an access log, load test result or HAR file.

    Args:
        path: The file.
        log_format: The format of an access log, as for `read_log`. By default, it is detected.
        period: The Unix times to which an access log is limited, as for `summarize_log`.

    Raises:
        LogReadError: The file cannot be read or has an unknown format.
    """
    place = Path(path)
    try:
        with open_log(place) as file:
            first = file.read(FILE_KIND_DETECTION_BYTES).removeprefix(b"\xef\xbb\xbf")
        # k6's machine-readable summary is JSON that quotes the script.
        if not first.lstrip().startswith(b"{") and re.search(K6_SCRIPT_PATTERN.encode(), first):
            raise LogReadError(f"{path} is a k6 script. {K6_SCRIPT_HELP}")
        if log_format is None:
            for source in TRAFFIC_FILE_KINDS:
                if source.header_pattern.match(first):
                    return _read_traffic_file_of_kind(source, place)
    except (OSError, EOFError) as error:
        raise LogReadError(
            f"cannot read {path}: {(getattr(error, 'strerror', None) or str(error)).lower()}"
        ) from None
    traffic = summarize_log(read_log(path, log_format), period)
    return add_dropped_k6_iterations(traffic, place) if traffic.program == "k6" else traffic


def _read_traffic_file_of_kind(source: TrafficFileKind, path: Path) -> Traffic:
    try:
        return source.read(path)
    except (ValueError, TypeError, LookupError, AttributeError, ArithmeticError):
        raise LogReadError(
            f"{path} looks like {source.name}, but it is incomplete or has no requests: "
            "create it again and let the program finish"
        ) from None


def _read_har(path: Path) -> Traffic:
    """Summarize the requests of one page load in a browser's HAR (HTTP Archive) file.

    Requests to third-party hosts and responses from the browser cache are ignored.
    """
    entries = json.loads(path.read_text(encoding="utf-8-sig"))["log"]["entries"]
    hosts = [_get_har_request_host(item) for item in entries]
    own = [
        item
        for item, host in zip(entries, hosts, strict=True)
        if host == hosts[0] and not _is_served_from_browser_cache(item)
    ]
    log = _summarize_request_records("har", map(_fill_missing_har_body_size, own), len(own))
    if len(own) < len(entries):
        log.hints.append(f"cached and third-party requests were ignored: {len(entries) - len(own)}")
    return replace(log, start_s=0.0, step_s=1.0, span_s=None, counts=[], low_load_latency_s=None)


def _get_har_request_host(entry: Any) -> str:
    return str(entry["request"]["url"]).partition("://")[2].partition("/")[0].rpartition("@")[2]


def _is_served_from_browser_cache(entry: Any) -> bool:
    """Return whether a response came from the browser's cache."""
    return bool(entry.get("_fromCache") or (entry.get("cache") or {}).get("beforeRequest"))


def _fill_missing_har_body_size(entry: Any) -> Any:
    """Fill in a HAR entry's response body size if the browser did not measure it (size -1)."""
    response = entry["response"]
    if response.get("bodySize", -1) < 0:
        size = response.get("_transferSize") or (response.get("content") or {}).get("size")
        return {**entry, "response": {**response, "bodySize": size}}
    return entry


def _read_k6_csv(path: Path) -> Traffic:
    def rows() -> Iterator[Any]:
        with io.TextIOWrapper(open_log(path), "utf-8", newline="") as file:
            for row in csv.DictReader(file):
                stamp = row["timestamp"]
                # Unix time, with a precision that depends on K6_CSV_TIME_FORMAT.
                seconds = (
                    int(stamp) / 10 ** (len(stamp) - 10)
                    if stamp.isdigit()
                    else datetime.fromisoformat(stamp).timestamp()
                )
                yield {**row, "timestamp": seconds}

    return add_dropped_k6_iterations(_summarize_request_records("k6-csv", rows()), path)


def _summarize_request_records(
    program: str, objects: Iterable[Any], count: int | None = None
) -> Traffic:
    """Build a `Traffic` summary from one JSON-like record per request.

    `count` is the total number of requests, if it is known.
    """
    log_format = build_json_format(program)
    fields, _ = extract_json_fields(objects, log_format)
    if not fields:
        raise ValueError("no request")
    reader = LogFieldParser(log_format)
    columns = reader.read(fields)
    lines = len(columns.status) if count is None else count
    return summarize_log(
        AccessLog(
            log_format, columns, list(reader.routes.names), lines, lines - len(columns.status)
        )
    )


TRAFFIC_FILE_KINDS = (
    TrafficFileKind(
        "a k6 summary",
        re.compile(
            rb'\s*\{\s*"(?:root_group|metrics|options|state|setup_data|config|metadata|results)"\s*:'
        ),
        read_k6_summary,
    ),
    TrafficFileKind(
        "a k6 CSV file", re.compile(rb"metric_name,timestamp,metric_value"), _read_k6_csv
    ),
    TrafficFileKind(
        "a Locust CSV file",
        re.compile(rb"Type,Name,Request Count,|Timestamp,User Count,Type,Name,"),
        read_locust_tables,
    ),
    TrafficFileKind("a HAR file", re.compile(rb'\s*\{\s*"log"\s*:\s*\{'), _read_har),
)
