"""Takes the rows that are no requests out of Locust's tables.

A test can report a whole flow of requests under a custom type. Locust then adds that row to its
totals, which count the flow's requests twice and include its pauses.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from http import HTTPMethod

import numpy as np

from netsim.core.grouping import group_by_key

Row = Mapping[str, str]

TOTAL_ROW_NAME = "Aggregated"
_TRANSACTION_TYPE_PATTERN = re.compile(r"transaction|task|flow|scenario|journey", re.IGNORECASE)
#: The clients of these protocols often report no response size.
_PROTOCOL_TYPE_PATTERN = re.compile(r"rpc|^ws|socket|sse|graphql|mqtt|tcp|udp|sql", re.IGNORECASE)
_MEAN_COLUMNS = ("Average Response Time", "Average Content Size")


def find_transaction_types(stats: Sequence[Row], history: Sequence[Row]) -> set[str]:
    """Return the types that name a flow, or that have no response although HTTP requests do."""
    prefix = "" if stats else "Total "
    rows = [row for row in stats or history if row["Name"] != TOTAL_ROW_NAME]
    types = {row["Type"] for row in rows}
    others = {each for each in types if each.upper() not in HTTPMethod.__members__}
    found = set(filter(_TRANSACTION_TYPE_PATTERN.search, others))
    if others != types:
        answered = {row["Type"] for row in rows if float(row[f"{prefix}Average Content Size"])}
        found |= {each for each in others - answered if not _PROTOCOL_TYPE_PATTERN.search(each)}
    return found if found != types else set()


def remove_transactions(
    stats: Sequence[Row], history: Sequence[Row], types: set[str]
) -> tuple[list[Row], list[Row]]:
    """Return both tables without the rows of some types, and with the totals of the others.

    A history without `--csv-full-history` has only totals. Its counts are scaled, and its other
    columns still include the transactions.
    """
    kept = [row for row in stats if _is_request(row, types)]
    share = 1.0
    if kept:
        total = add_up_rows(kept) | _merge_percentiles(kept)
        total["Requests/s"] = str(sum(float(row["Requests/s"]) for row in kept))
        share = int(total["Request Count"]) / int(stats[-1]["Request Count"])
        kept.append(total)
    if not has_full_history(history):
        return kept, [_scale_counts(row, share) for row in history]
    totals: list[Row] = []
    for time, rows in group_by_key((row["Timestamp"], row) for row in history).items():
        total = add_up_rows([row for row in rows if _is_request(row, types)], "Total ")
        totals.append(total | {"Timestamp": time, "User Count": rows[0]["User Count"]})
    return kept, totals


def has_full_history(history: Sequence[Row]) -> bool:
    """Return whether a history has rows for each name, and not only the totals."""
    return any(row["Name"] != TOTAL_ROW_NAME for row in history)


def _is_request(row: Row, transaction_types: set[str]) -> bool:
    return row["Name"] != TOTAL_ROW_NAME and row["Type"] not in transaction_types


def add_up_rows(rows: Sequence[Row], prefix: str = "") -> dict[str, str]:
    """Return the counts and the means of several rows, whose columns start with `prefix`."""
    counts = np.array([int(row[f"{prefix}Request Count"]) for row in rows], np.int64)
    total = {
        "Name": TOTAL_ROW_NAME,
        f"{prefix}Request Count": str(counts.sum()),
        f"{prefix}Failure Count": str(sum(int(row[f"{prefix}Failure Count"]) for row in rows)),
    }
    for column in _MEAN_COLUMNS:
        means = [float(row.get(prefix + column, "nan")) for row in rows]
        total[prefix + column] = str(counts @ means / max(1, counts.sum()))
    return total


def _merge_percentiles(rows: Sequence[Row]) -> dict[str, str]:
    """Return the percentiles of all rows together, interpolating between those of each."""
    rows = [row for row in rows if int(row["Request Count"])]
    columns = [name for name in rows[0] if name.endswith("%")]
    percents = [0.0, *(float(name.removesuffix("%")) for name in columns)]
    curves_ms = [
        np.sort([float(row[name]) for name in ("Min Response Time", *columns)]) for row in rows
    ]
    times_ms = np.unique(curves_ms)
    merged = np.average(
        [np.interp(times_ms, curve_ms, percents) for curve_ms in curves_ms],
        axis=0,
        weights=[int(row["Request Count"]) for row in rows],
    )
    return dict(zip(columns, map(str, np.interp(percents[1:], merged, times_ms)), strict=True))


def _scale_counts(row: Row, share: float) -> Row:
    return {**row, "Total Request Count": str(round(share * int(row["Total Request Count"])))}
