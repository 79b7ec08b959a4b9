"""The table of requests that logs and load tests are read into, from any number of files."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

import numpy as np

from netsim.core.arrays import Float64Array
from netsim.importers.logs.columns import RequestColumns
from netsim.importers.logs.formats import LogFormat
from netsim.importers.logs.unlogged import Gaps


@dataclass(slots=True)
class AccessLog:
    """The requests in one or more files.

    Attributes:
        log_format: The format of the lines, in the first file if there are several.
        columns: The requests.
        routes: The route names that `columns.route` indexes.
        backends: The names that `columns.backend` indexes. A line that names none has "".
        line_count: The number of lines.
        unparsed_lines: The number of lines that do not match the format.
        dropped_s: The Unix time of each request that a load test lacked the users to send.
        hints: What was left out of the files.
        gaps: The requests that the program did not log, for each file that lacks many.
    """

    log_format: LogFormat
    columns: RequestColumns
    routes: list[str]
    backends: list[str]
    line_count: int
    unparsed_lines: int
    dropped_s: Float64Array = field(default_factory=lambda: np.empty(0))
    hints: list[str] = field(default_factory=list)
    gaps: list[Gaps] = field(default_factory=list)


def concatenate_logs(logs: Sequence[AccessLog]) -> AccessLog:
    """Return one table with the requests of all."""
    routes: dict[str, int] = {}
    backends: dict[str, int] = {}
    parts = [
        replace(
            log.columns,
            route=_renumber(log.routes, routes)[log.columns.route],
            backend=_renumber(log.backends, backends)[log.columns.backend],
        )
        for log in logs
    ]
    names = RequestColumns.__slots__
    arrays = (np.concatenate([getattr(part, name) for part in parts]) for name in names)
    return AccessLog(
        logs[0].log_format,
        RequestColumns(*arrays),
        list(routes),
        list(backends),
        sum(log.line_count for log in logs),
        sum(log.unparsed_lines for log in logs),
        np.concatenate([log.dropped_s for log in logs]),
        list(dict.fromkeys(hint for log in logs for hint in log.hints)),
        [each for log in logs for each in log.gaps],
    )


def _renumber(names: Sequence[str], numbers: dict[str, int]) -> np.ndarray:
    return np.array([numbers.setdefault(name, len(numbers)) for name in names], np.int64)


def close_gaps(logs: Sequence[AccessLog]) -> list[AccessLog]:
    """Move the files' times together, so that the time that none covers is not taken as idle.

    Files that overlap, such as those of a proxy's replicas, keep their distance.
    """
    untimed = [log for log in logs if np.isnan(log.columns.arrival_s).all()]
    timed = [log for log in logs if not np.isnan(log.columns.arrival_s).all()]
    moved: list[AccessLog] = []
    gap_s = 0.0
    covered_s = np.inf
    for log in sorted(timed, key=lambda each: np.nanmin(each.columns.arrival_s)):
        arrival_s = log.columns.arrival_s
        gap_s += max(0.0, np.floor(np.nanmin(arrival_s) - covered_s))
        covered_s = max(np.nanmax(arrival_s), covered_s) if moved else np.nanmax(arrival_s)
        columns = replace(log.columns, arrival_s=arrival_s - gap_s)
        gaps = [each._replace(periods_s=each.periods_s - gap_s) for each in log.gaps]
        moved.append(replace(log, columns=columns, dropped_s=log.dropped_s - gap_s, gaps=gaps))
    return moved + untimed
