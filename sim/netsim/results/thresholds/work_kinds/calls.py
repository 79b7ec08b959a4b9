"""The calls between services, whose errors a threshold can limit even if a request hides them."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any, ClassVar

from netsim.results.metrics.calls import (
    compute_call_metrics,
    estimate_call_error_rate,
    name_call,
)
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.place import Place
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds.work_kinds.base import Reader, WorkKind
from netsim.scenario.call_graph import get_call_graph
from netsim.scenario.schema.root import Scenario


class Calls(WorkKind):
    """All calls from one service or container to another, named `CALLER.CALLEE`."""

    place_kind = "call"
    noun = "call"
    readers: ClassVar[Mapping[str, Reader]] = {
        "errors": lambda name, metrics: estimate_call_error_rate(name, metrics.records)
    }

    def list_names(self, scenario: Scenario) -> Collection[str]:
        """Return the calls."""
        calls = get_call_graph(scenario).calls
        return dict.fromkeys(name_call(Place.of_call(call)) for call in calls)

    def summarize(self, records: Sequence[RunRecord]) -> dict[str, Any]:
        """Return the section `calls`."""
        return {"calls": list(compute_call_metrics(records))}

    def list_default_checks(self, metrics: RunMetrics) -> Iterable[ThresholdResult]:
        """Return nothing. A failed call fails its request, or else it is allowed to fail."""
        return ()
