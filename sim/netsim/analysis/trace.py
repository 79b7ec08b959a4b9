"""``netsim.trace``: the way of a request and its reply through a scenario, stage by stage."""

from __future__ import annotations

import os
from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from netsim.analysis.loading import load
from netsim.network.build import build_model
from netsim.network.path import trace as way
from netsim.scenario.overrides import Overrides
from netsim.scenario.schema.root import Scenario

if TYPE_CHECKING:
    import pandas as pd


@dataclass(frozen=True, slots=True)
class Trace:
    """What a request and its reply pass on idle stations; ``data`` as ``netsim trace --format json`` prints it."""

    data: dict[str, Any]

    @property
    def total_s(self) -> float:
        """Time there and back (s), without the application's work."""
        return float(self.data["total_ns"]) / 1e9

    @property
    def stages(self) -> pd.DataFrame:
        """One row per stage: way (request, reply, or lookup before a new connection), stage, node, station, ns and bytes added."""
        import pandas as pd

        rows = [
            {"way": name, **stage}
            for name in ("request", "reply", "lookup")
            for stage in self.data[name]
        ]
        return pd.DataFrame(rows)

    def _repr_html_(self) -> str:
        return str(self.stages.to_html(index=False))


def trace(
    scenario: Scenario | str | os.PathLike[str],
    source: str,
    target: str,
    payload_bytes: int = way.DEFAULT_PAYLOAD_BYTES,
    overrides: Mapping[str, object] | Overrides | None = None,
) -> Trace:
    """The stages between two endpoints of a scenario, or of the file that holds it.

    ``source``: outside, a task, a service, a container or a node; ``target``: the same, or ``service:port``. Raises
    `ScenarioError`, and `ReachError` where there is no way.
    """
    parsed = scenario if isinstance(scenario, Scenario) else load(scenario, overrides)
    return Trace(way.trace(build_model(parsed), source, target, payload_bytes))
