"""Detects whether a file is an access log, a load test result or a HAR file, and reads it.

All files together become one `Traffic`, whose hints say what they do not contain.
"""

from __future__ import annotations

import csv
import os
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from netsim.core.formatting import join_with_conjunction
from netsim.importers.logs.formats import LogReadError, build_json_format
from netsim.importers.logs.json_logs import extract_json_fields
from netsim.importers.logs.load_test_summaries import (
    add_dropped_k6_iterations,
    parse_k6_time,
    read_k6_summary,
    read_locust_tables,
)
from netsim.importers.logs.reader import open_log, read_json, read_log, tabulate_fields
from netsim.importers.logs.table import AccessLog, close_gaps, concatenate_logs
from netsim.importers.logs.traffic import Traffic, summarize_log
from netsim.scenario.validation.file_kind import K6_SCRIPT_HELP, K6_SCRIPT_PATTERN

#: The number of bytes at the start of a file from which its kind is detected.
FILE_KIND_DETECTION_BYTES = 4096
#: Shows the results of k6 or Locust, or a HAR file, whose start is no longer the original one.
_EDITED_RESULT_PATTERN = re.compile(
    rb'(?i)Failures/s|\bmetric_name\W+timestamp|timestamp\W+metric_name|"(?:root_group|creator)":'
)


def read_traffic(
    paths: str | os.PathLike[str] | Sequence[str | os.PathLike[str]],
    log_format: str | None = None,
    period: tuple[float, float] | None = None,
) -> Traffic:
    """Read the requests in access logs, load test results or HAR files.

    Args:
        paths: One file or several. Their requests add up where their times overlap. Summaries have
            no times, so each is a separate test, and the one with the highest rate is the load.
        log_format: The format of an access log, as for `read_log`. By default, it is detected.
        period: The Unix times to which an access log is limited, as for `summarize_log`.

    Raises:
        LogReadError: Files cannot be read, have an unknown format or do not fit together. The
            message names all of them.
    """
    files = [Path(paths)] if isinstance(paths, (str, os.PathLike)) else list(map(Path, paths))
    contents = {}
    errors = []
    for file in {each.resolve(): each for each in files}.values():
        try:
            contents[file] = _read_file(file, log_format)
        except LogReadError as error:
            errors.append(str(error))
    if errors:
        raise LogReadError("\n".join(errors))
    _require_one_kind(contents)
    logs = [each for each in contents.values() if isinstance(each, AccessLog)]
    tests = [each for each in contents.values() if isinstance(each, Traffic)]
    if logs:
        tests.append(_summarize_logs(logs, period))
    busiest = max(tests, key=lambda each: each.compute_rates().sustained_rps)
    if len(tests) > 1:
        busiest.hints.append("the summaries are taken as separate tests, not as parts of one")
    return replace(busiest, levels=[level for each in tests for level in each.levels])


def _summarize_logs(logs: Sequence[AccessLog], period: tuple[float, float] | None) -> Traffic:
    if logs[0].log_format.program == "har":
        traffic = summarize_log(concatenate_logs(logs))
        untimed = replace(traffic, start_s=0.0, step_s=1.0, span_s=None, counts=[], levels=[])
        return replace(untimed, low_load_latency_s=None)
    traffic = summarize_log(concatenate_logs(logs if period else close_gaps(logs)), period)
    if len({log.log_format.program for log in logs}) > 1:
        traffic.hints.append(
            "the files have different formats: a request that is in two of them counts twice"
        )
    return traffic


def _require_one_kind(contents: Mapping[Path, AccessLog | Traffic]) -> None:
    """Refuse a mix of files that would count the same requests twice, or time them differently."""
    file_by_kind = {_describe_kind(content): file for file, content in contents.items()}
    if len(file_by_kind) > 1:
        kinds = join_with_conjunction([f"{file} is {kind}" for kind, file in file_by_kind.items()])
        raise LogReadError(f"{kinds}: pass files of one kind")


def _describe_kind(content: AccessLog | Traffic) -> str:
    if isinstance(content, AccessLog):
        if content.log_format.program == "har":
            return "a HAR file"
        if content.log_format.program_info.get("seen_by") != "clients":
            return "an access log"
    return "a load test"


def _read_file(path: Path, log_format: str | None) -> AccessLog | Traffic:
    with open_log(path) as file:
        first = file.read(FILE_KIND_DETECTION_BYTES)
        if not first.strip():
            raise LogReadError(f"{path} is empty: create it again")
        # k6's machine-readable summary is JSON that quotes the script.
        if not first.lstrip().startswith(b"{") and re.search(K6_SCRIPT_PATTERN.encode(), first):
            raise LogReadError(f"{path} is a k6 script. {K6_SCRIPT_HELP}")
        for kind, (header, read) in _READER_BY_FILE_KIND.items():
            if log_format is None and re.match(header, first):
                with _explain_damage(path, kind):
                    return read(path)
    if log_format is None and _EDITED_RESULT_PATTERN.search(first):
        raise LogReadError(
            f"{path} was edited, or saved again by a spreadsheet: pass the original file"
        )
    log = read_log(path, log_format)
    if log.log_format.program != "k6":
        return log
    with _explain_damage(path, "a k6 file"):
        return add_dropped_k6_iterations(log, path)


@contextmanager
def _explain_damage(path: Path, kind: str) -> Iterator[None]:
    try:
        yield
    except (ValueError, TypeError, LookupError, AttributeError, ArithmeticError, RecursionError):
        raise LogReadError(
            f"{path} looks like {kind}, but it is edited, incomplete or has no requests: "
            "create it again and let the program finish"
        ) from None


def _read_har(path: Path) -> AccessLog:
    """Read the requests of one page load in a browser's HAR (HTTP Archive) file.

    Requests to third-party hosts and responses from the browser cache are ignored.
    """
    entries = read_json(path)["log"]["entries"]
    hosts = [urlsplit(item["request"]["url"]).netloc.rpartition("@")[2] for item in entries]
    own = [
        item
        for item, host in zip(entries, hosts, strict=True)
        if host == hosts[0] and not _is_served_from_browser_cache(item)
    ]
    log = _tabulate_records("har", map(_fill_missing_har_body_size, own), len(own))
    if len(own) < len(entries):
        log.hints.append(f"cached and third-party requests were ignored: {len(entries) - len(own)}")
    return log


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


def _read_k6_csv(path: Path) -> AccessLog:
    def rows() -> Iterator[Any]:
        with open_log(path) as file:
            for row in csv.DictReader(map(bytes.decode, file)):
                yield {**row, "timestamp": parse_k6_time(row["timestamp"])}

    return add_dropped_k6_iterations(_tabulate_records("k6-csv", rows()), path)


def _tabulate_records(program: str, objects: Iterable[Any], count: int | None = None) -> AccessLog:
    """Build a table from one JSON-like record per request.

    `count` is the total number of requests, if it is known.
    """
    log_format = build_json_format(program)
    fields, _ = extract_json_fields(objects, log_format)
    if not fields:
        raise ValueError("no request")
    return tabulate_fields(fields, len(fields["path"]) if count is None else count, log_format)


#: The pattern that the start of each kind of file matches, and the function that reads it.
_READER_BY_FILE_KIND: dict[str, tuple[bytes, Callable[[Path], AccessLog | Traffic]]] = {
    "a k6 summary": (
        rb'\s*\{\s*"(?:root_group|metrics|options|state|setup_data|config|metadata|results)"\s*:',
        read_k6_summary,
    ),
    "a k6 CSV file": (rb"metric_name,timestamp,metric_value", _read_k6_csv),
    "a Locust CSV file": (
        rb"Type,Name,Request Count,|Timestamp,User Count,Type,Name,",
        read_locust_tables,
    ),
    "a HAR file": (rb'\s*\{\s*"log"\s*:\s*\{', _read_har),
}
