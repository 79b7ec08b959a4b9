"""Converts the fields of many log lines to arrays of arrival times, durations and statuses."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from email.utils import parsedate_to_datetime
from typing import Any

import numpy as np
from numpy.typing import NDArray

from netsim.core.arrays import Float64Array
from netsim.core.secrets import is_identifier
from netsim.importers.durations import parse_seconds
from netsim.importers.logs.formats import LogFormat, LogReadError

_SECONDS_PER_UNIT = {"s": 1.0, "ms": 1e-3, "us": 1e-6, "ns": 1e-9}
#: In seconds, this is the year 5138, and in milliseconds 1973.
MAX_UNIX_TIME_S = 1e11
#: Routes beyond this number are counted as `/*`.
MAX_DISTINCT_URL_ROUTES = 20_000
#: The status with which a rate limit rejects a request (RFC 6585).
TOO_MANY_REQUESTS = 429


@dataclass(slots=True)
class RequestColumns:
    """One array for each property of the requests in a log. Unknown values are NaN.

    Attributes:
        arrival_s: When the request arrived, as Unix time.
        response_time_s: The response time.
        size_bytes: The size of the response.
        status: The HTTP status, or 0 if there is none.
        route: An index into the log's route names.
        backend: An index into the log's backend names.
        is_aborted: Whether the client closed the connection before the response.
        is_websocket: Whether the request is a WebSocket.
        is_new_connection: Whether the request is the first on its connection.
        serial: The number of the request among all that the program has received.
    """

    arrival_s: Float64Array
    response_time_s: Float64Array
    size_bytes: Float64Array
    status: NDArray[np.int64]
    route: NDArray[np.int64]
    backend: NDArray[np.int64]
    is_aborted: NDArray[np.bool_]
    is_websocket: NDArray[np.bool_]
    is_new_connection: NDArray[np.bool_]
    serial: Float64Array

    @property
    def is_served(self) -> NDArray[np.bool_]:
        """Whether the request got a response, and not an error, a rejection or a stream."""
        is_refused = (self.status >= 500) | (self.status == TOO_MANY_REQUESTS)
        return np.asarray(~(is_refused | self.is_aborted | self.is_websocket))

    def select(self, rows: Any) -> RequestColumns:
        """Return the requests that a mask or an array of indexes selects."""
        return RequestColumns(*(getattr(self, name)[rows] for name in self.__slots__))


class _ParsedTimestampCache(dict[bytes, float]):
    """Converts timestamps such as `20/Dec/2026:07:30:51 +0000` to Unix time, with a cache.

    A timestamp without a time zone is taken as UTC.
    """

    def __missing__(self, text: bytes) -> float:
        if not text:
            return np.nan
        stamp = text.decode().strip()
        if stamp[2:3] == "/":
            # The dates of e-mail differ only in their separators.
            moment = parsedate_to_datetime(stamp.replace("/", " ").replace(":", " ", 1))
        else:
            moment = datetime.fromisoformat(stamp[:19].replace("/", "-") + stamp[19:].strip())
        seconds = self[text] = moment.replace(tzinfo=moment.tzinfo or UTC).timestamp()
        return seconds


class RouteNumberByUrlPath(dict[bytes, int]):
    """Assigns a number to each URL route in an access log, and maps request paths to it.

    Path segments that look like IDs become `*`, so `/users/1` and `/users/2` are one route.
    """

    def __init__(self) -> None:
        super().__init__()
        self.names: dict[str, int] = {}

    def __missing__(self, path: bytes) -> int:
        text = path.decode("utf-8", "replace")
        text = re.sub(r"^[a-z]+://[^/]*", "", text) or "/"
        name = "/".join("*" if is_identifier(part) else part for part in text.split("/")[:6])
        number = self.names.setdefault(
            name if len(self.names) < MAX_DISTINCT_URL_ROUTES else "/*", len(self.names)
        )
        if len(self) < 50 * MAX_DISTINCT_URL_ROUTES:
            self[path] = number
        return number


class LogFieldParser:
    """Converts the text fields extracted from access log lines to numeric arrays."""

    def __init__(self, log_format: LogFormat) -> None:
        self.log_format = log_format
        self.program_info = log_format.program_info
        self.seconds = _ParsedTimestampCache()
        self.routes = RouteNumberByUrlPath()
        self.backends: dict[str, int] = {"": 0}
        left = self.program_info.get("left") or {}
        self.aborted_statuses = tuple(left.get("status", ()))
        self.aborted_flags = re.compile(left["flags"].encode()) if "flags" in left else None

    def read(self, fields: dict[str, Sequence[bytes]]) -> RequestColumns:
        """Convert the text fields of many log lines to one array per request property.

        Lines that record a connection without an HTTP request are skipped.

        Raises:
            LogReadError: A value does not have the format or the unit of its field.
        """
        try:
            return self._convert(fields)
        except (ValueError, OverflowError):
            raise LogReadError(
                f"a time or a number in the log is not in the format of {self.log_format.program}, "
                "or the format changes: pass lines of one format"
            ) from None

    def _convert(self, fields: dict[str, Sequence[bytes]]) -> RequestColumns:
        count = len(next(iter(fields.values())))
        total = self._parse_response_times(fields, count)
        status = np.nan_to_num(_parse_column(fields, "status", count)).astype(np.int64)
        stream = status == 101
        if "upgrade" in fields:
            stream |= np.array([bool(item) for item in fields["upgrade"]])
        if self.log_format.program == "traefik-json":
            stream |= status == 0
        left = np.isin(status, self.aborted_statuses) & ~stream
        if self.aborted_flags is not None and "flags" in fields:
            search = self.aborted_flags.search
            left |= (
                np.fromiter((search(text) is not None for text in fields["flags"]), np.bool_)
                & ~stream
            )
        paths = fields.get("path", [b"/*"] * count)
        routes = np.fromiter(map(self.routes.__getitem__, paths), np.int64)
        first = float(self.log_format.units.get("nth") or 0)  # Programs count from 0 or from 1.
        columns = RequestColumns(
            self._parse_arrivals(fields, total, count),
            total,
            _parse_column(fields, "size", count),
            status,
            routes,
            self._number_backends(fields.get("upstream"), count),
            left,
            stream,
            _parse_column(fields, "nth", count) <= first,
            _parse_column(fields, "serial", count),
        )
        requested = np.fromiter(map(bool, paths), np.bool_)
        # Squid logs a connection without a request with the method "-".
        if self.log_format.program == "squid" and count:
            requested &= np.array(fields["method"], dtype="S8") != b"-"
        return columns if requested.all() else columns.select(requested)

    def _number_backends(self, texts: Sequence[bytes] | None, count: int) -> NDArray[np.int64]:
        if texts is None:
            return np.zeros(count, np.int64)
        numbers = {}
        for text in dict.fromkeys(texts):
            name = text.decode("utf-8", "replace").strip("-")
            numbers[text] = self.backends.setdefault(name, len(self.backends))
        return np.fromiter(map(numbers.__getitem__, texts), np.int64)

    def _parse_response_times(self, fields: dict[str, Sequence[bytes]], count: int) -> Float64Array:
        unit = self.log_format.units["total"] if "total" in fields else "s"
        if unit == "text":
            return np.array([parse_seconds(text.decode()) for text in fields["total"]])
        times = _parse_column(fields, "total", count) * _SECONDS_PER_UNIT[unit]
        return np.where(times < 0, np.nan, times)

    def _parse_arrivals(
        self, fields: dict[str, Sequence[bytes]], total: Float64Array, count: int
    ) -> Float64Array:
        """Return the Unix time at which each of `count` logged requests arrived.

        Some servers log the time at which a request ended. In that case, the request's duration in
        `total` is subtracted from the timestamp.
        """
        if "start" in fields or "at" not in fields:
            return _parse_column(fields, "start", count) * 1e-3
        texts = fields["at"]
        unit = self.log_format.units["at"]
        if unit == "s":
            times = _convert_unix_times(parse_numbers(texts))
        elif unit == "clf":
            times = np.fromiter(map(self.seconds.__getitem__, texts), np.float64)
        elif unit == "haproxy":
            times = np.array([self.seconds[text[:20]] + float(text[20:] or 0) for text in texts])
        else:
            times = np.array([self._parse_iso_time(text) for text in texts])
        if self.program_info["stamp"] == "end":
            times = times - np.nan_to_num(total)
        return times

    def _parse_iso_time(self, text: bytes) -> float:
        match = re.match(rb"([^.Z+]{19})(\.\d+)?(.*)", text)
        if match is None:
            return np.nan
        return self.seconds[match[1] + match[3]] + float(match[2] or 0)


def _parse_column(fields: dict[str, Sequence[bytes]], name: str, count: int) -> Float64Array:
    return parse_numbers(fields[name]) if name in fields else np.full(count, np.nan)


def parse_numbers(texts: Sequence[bytes]) -> Float64Array:
    """Convert texts to floats. A dash, an empty text or infinity becomes NaN."""
    column = np.array(texts, dtype="S")
    if column.dtype.itemsize < 3:
        column = column.astype("S3")
    column[(column == b"-") | (column == b"")] = b"nan"
    return np.nan_to_num(column.astype(np.float64), nan=np.nan, posinf=np.nan, neginf=np.nan)


def _convert_unix_times(times: Float64Array) -> Float64Array:
    """Convert Unix times in any unit from seconds to nanoseconds to seconds, by their magnitude."""
    for _ in range(len(_SECONDS_PER_UNIT) - 1):
        times = np.where(times > MAX_UNIX_TIME_S, times / 1000, times)
    return times


def get_timestamp_resolution_s(log_format: LogFormat) -> float:
    """Return the resolution of a format's timestamps in seconds, or NaN if it has none."""
    units: dict[str, Any] = log_format.units
    if "start" in units:
        return 1e-3
    if "at" not in units:
        return np.nan
    return 1.0 if units["at"] in ("clf", "iso-seconds") else 1e-3
