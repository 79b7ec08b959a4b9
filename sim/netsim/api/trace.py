"""`netsim.trace`: show the network path of one request."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from netsim.analysis import trace as analysis
from netsim.analysis.inputs.loading import InputFiles
from netsim.api.json_document import JsonDocument
from netsim.network.path.reachability import UnreachableError
from netsim.network.path.trace import DEFAULT_PAYLOAD_BYTES, BlockedPathError
from netsim.report.messages import render
from netsim.scenario.overrides import Overrides
from netsim.scenario.schema.root import Scenario

if TYPE_CHECKING:
    import pandas as pd


class Trace(analysis.TraceData, JsonDocument):
    """The result of `netsim.trace`: the stages of a request and its reply."""

    @property
    def stages(self) -> pd.DataFrame:
        """A table with one row for each packet processing step, such as VXLAN encapsulation.

        The column `part` is "request", "reply" or "lookup" (the DNS query). The others are `stage`
        (the step's name), `node`, `resource` (the CPU or link used), `ns` (the duration) and
        `bytes_added` (header bytes).
        """
        import pandas as pd

        parts = {"request": self.request, "reply": self.reply, "lookup": self.lookup}
        return pd.DataFrame(
            {"part": part, **dict(stage)} for part, stages in parts.items() for stage in stages
        )

    def _repr_html_(self) -> str:
        return self.stages.to_html(index=False)


def trace(
    scenario: Scenario | InputFiles,
    source: str,
    target: str,
    *,
    payload_bytes: int = DEFAULT_PAYLOAD_BYTES,
    overrides: Mapping[str, object] | Overrides | None = None,
) -> Trace:
    """List the network stages of one request and its reply in an idle cluster.

    The request uses an open connection and goes to the first backend.

    Args:
        scenario: A `Scenario`, or one or several paths as for `netsim.load`.
        source: A service, task, container or node, or "outside" for an external client.
        target: `SERVICE:PORT`, or anything that is valid as a source.
        payload_bytes: The size of the request and of the reply.
        overrides: Values to change in the file, as for `netsim.load`.

    Returns:
        The stages with their durations.

    Raises:
        ScenarioError: The scenario is invalid.
        UnreachableError: An endpoint does not exist, or the source cannot reach the target.

    Example:
        >>> import netsim
        >>> path = netsim.trace("scenarios/quickstart.yaml", "web", "api")
        >>> "ipvs.hit" in [stage.stage for stage in path.request]
        True
    """
    try:
        return Trace.wrap(analysis.trace(scenario, source, target, payload_bytes, overrides))
    except BlockedPathError as error:
        raise UnreachableError(f"{error}, because {render(error.reason)}") from None
