"""Converts the sections of a result to tidy DataFrames, for `Result.table`.

A row is one observation, and each cell holds one number or text. Names from the scenario are values
in the first columns, so the columns do not depend on the scenario.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from itertools import zip_longest
from typing import TYPE_CHECKING, Any

from netsim.core.stats.intervals import COLUMN_SUFFIX_BY_ESTIMATE_FIELD, Estimate
from netsim.report.messages import render
from netsim.results.result import ResultData, flatten_metrics, flatten_workloads
from netsim.results.schema.base import ResultModel
from netsim.results.schema.thresholds import ThresholdResult

if TYPE_CHECKING:
    import pandas as pd

Rows = Iterator[dict[str, Any]]


def _split_estimate(name: str, estimate: Estimate) -> dict[str, float | None]:
    suffixes = COLUMN_SUFFIX_BY_ESTIMATE_FIELD.items()
    return {name + suffix: getattr(estimate, end) for end, suffix in suffixes}


def _list_routes(result: ResultData) -> Rows:
    routes = {
        (name, route): metrics
        for name, workload in result.workload_metrics.items()
        for route, metrics in workload.routes.items()
    }
    for (workload, route), row in zip(routes, flatten_workloads(routes.values()), strict=True):
        yield {"workload": workload, "route": route} | row


def _list_latency_stages(result: ResultData) -> Rows:
    for name, workload in result.workload_metrics.items():
        for percentile, stages in workload.attribution.items():
            for stage, time_s in stages.items():
                keys = {"workload": name, "percentile": percentile, "stage": stage}
                yield keys | _split_estimate("time_s", time_s)


def _list_services(result: ResultData) -> Rows:
    for name, service in result.services.items():
        row: dict[str, Any] = {"service": name, "replicas": service.replicas}
        estimates = {key: value for key, value in service if isinstance(value, Estimate)}
        estimates |= {f"latency_s_{key}": value for key, value in service.latency_s.items()}
        for key, estimate in estimates.items():
            row |= _split_estimate(key, estimate)
        yield row


def _list_queues(result: ResultData) -> Rows:
    for name, queue in result.queues.items():
        yield {"queue": name} | flatten_metrics(queue.model_dump())


def _list_limits(result: ResultData) -> Rows:
    for limit in result.limits:
        keys = ("id", "where", "used", "max", "status")
        yield {key: getattr(limit, key) for key in keys} | {"detail": render(limit.detail)}


def flatten_threshold(threshold: ThresholdResult) -> dict[str, Any]:
    """Return the table cells of a threshold, with its reason as text."""
    keys = ("metric", "status", "value", "low", "high", "limit", "unit", "margin", "worst_match")
    return {
        "threshold": threshold.text,
        **{key: getattr(threshold, key) for key in keys},
        "is_default": threshold.implicit is not None,
        "reason": threshold.reason and render(threshold.reason),
    }


def _list_failure_cases(result: ResultData) -> Rows:
    for row in result.summary.failure_matrix:
        yield {
            "kind": row.kind,
            "target": row.target,
            "equivalent": ", ".join(row.equivalent),
            "outcome": row.outcome,
            **_split_estimate("failed_requests", row.failed_requests),
            **_split_estimate("errors_for_s", row.errors_for_s),
            "is_ongoing": row.is_ongoing,
            "cause": row.cause and row.cause.code.value,
            "cause_text": row.cause and render(row.cause.message),
        }


def _list_load_curve(result: ResultData) -> Rows:
    for point in result.summary.curve:
        row = point.model_dump(exclude={"failed_check", "check_value"})
        yield row | {"failed_check": point.failed_check and point.failed_check.text}


def _dump(rows: Iterable[ResultModel]) -> Rows:
    return (row.model_dump(exclude={"traffic"}) for row in rows)


def _list_link_traffic(result: ResultData) -> Rows:
    for link in result.network.links:
        yield from ({"link": link.link} | row for row in _dump(link.traffic))


def _list_backends(result: ResultData) -> Rows:
    keys = "service", "task", "node", "rps", "connections_per_s", "cpus"
    for service, backends in result.network.backends.items():
        for values in zip_longest(*backends.model_dump().values()):
            yield dict(zip(keys, (service, *values), strict=True))


def _list_utilization_over_time(result: ResultData) -> Rows:
    for resource, values in result.network.utilization_over_time.items():
        for t_s, value in zip(result.network.times_s, values, strict=True):
            yield {"resource": resource, "t_s": t_s, "utilization": value}


#: By name: the columns that identify a row, and the source of the rows.
_TABLES: dict[str, tuple[list[str], Callable[[ResultData], Rows]]] = {
    "routes": (["workload", "route"], _list_routes),
    "latency_breakdown": (["workload", "percentile", "stage"], _list_latency_stages),
    "services": (["service"], _list_services),
    "queues": (["queue"], _list_queues),
    "limits": (["id", "where"], _list_limits),
    "thresholds": (["threshold"], lambda result: map(flatten_threshold, result.thresholds)),
    "failure_matrix": (["kind", "target"], _list_failure_cases),
    "load_curve": (["factor", "load_rps"], _list_load_curve),
    "calls": (["caller", "callee"], lambda result: _dump(result.calls)),
    "links": (["link"], lambda result: _dump(result.network.links)),
    "link_traffic": (["link", "service", "direction", "overlay"], _list_link_traffic),
    "tunnels": (["node", "device", "network"], lambda result: _dump(result.network.tunnels)),
    "nat": (["node"], lambda result: _dump(result.network.nat)),
    "ipvs": (["node"], lambda result: _dump(result.network.ipvs)),
    "hosts": (["node"], lambda result: _dump(result.network.hosts)),
    "backends": (["service", "task"], _list_backends),
    "zone_traffic": (["source", "target"], lambda result: _dump(result.network.zone_traffic)),
    "utilization_over_time": (["resource", "t_s"], _list_utilization_over_time),
}


def build_table(result: ResultData, name: str) -> pd.DataFrame:
    """Return one of the tables that `Result.table` describes.

    Raises:
        ValueError: There is no table with that name.
    """
    import pandas as pd

    if name not in _TABLES:
        raise ValueError(f"unknown table {name!r}; use one of {', '.join(_TABLES)}")
    keys, list_rows = _TABLES[name]
    rows = list(list_rows(result))
    return pd.DataFrame(rows) if rows else pd.DataFrame(columns=keys)
