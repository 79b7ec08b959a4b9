"""``netsim.check``: what can be said of a scenario without simulating it."""

from __future__ import annotations

import dataclasses
import os
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from netsim.analysis.loading import load
from netsim.network.build import build_model
from netsim.network.limits.base import check_limits
from netsim.network.model.entities import Model
from netsim.scenario.findings import WILL_NOT_DEPLOY
from netsim.scenario.overrides import Overrides
from netsim.scenario.problems import Problem, ScenarioError
from netsim.scenario.schema.root import Scenario

if TYPE_CHECKING:
    import pandas as pd


@dataclass(frozen=True, slots=True)
class Checked:
    """What is wrong with a scenario, how much there is of everything, and its limits, the worst first.

    ``limits`` and ``findings`` (of stack files): as in ``result.json``; a ``status`` of exceeded cannot work. An invalid scenario has
    problems alone.
    """

    problems: list[Problem]
    counts: dict[str, int] = field(default_factory=dict)
    limits: list[dict[str, Any]] = field(default_factory=list)
    findings: list[dict[str, Any]] = field(default_factory=list)

    @property
    def valid(self) -> bool:
        """Whether the scenario can be read, and its stack files be deployed."""
        return not self.problems and self.refused is None

    @property
    def refused(self) -> str | None:
        """Why `docker stack deploy` refuses its stack files; None if it takes them."""
        return next(
            (one["detail"]["code"] for one in self.findings if one["code"] == WILL_NOT_DEPLOY), None
        )

    @property
    def exceeded(self) -> list[dict[str, Any]]:
        """The hard limits beyond which it cannot work."""
        return [limit for limit in self.limits if limit["status"] == "exceeded"]

    @property
    def frame(self) -> pd.DataFrame:
        """One row per limit."""
        import pandas as pd

        return pd.DataFrame(self.limits)

    def to_dict(self) -> dict[str, Any]:
        """As ``netsim check --format json`` prints it."""
        problems = [dataclasses.asdict(problem) for problem in self.problems]
        return (
            {"valid": self.valid, "problems": problems, **self.counts}
            | ({} if self.problems else {"limits": self.limits})
            | ({"findings": self.findings} if self.findings else {})
        )

    def _repr_html_(self) -> str:
        if self.problems:
            from html import escape

            return f"<pre>{escape(str(ScenarioError(self.problems)))}</pre>"
        return str(self.frame.to_html(index=False))


def check(
    scenario: Scenario | str | os.PathLike[str],
    overrides: Mapping[str, object] | Overrides | None = None,
) -> Checked:
    """Read a scenario, or check one that was read, and count its limits. ``overrides``: as for `netsim.load`, for a file.

    Problems are in the answer and not raised.
    """
    try:
        parsed = scenario if isinstance(scenario, Scenario) else load(scenario, overrides)
        model = build_model(parsed, audit=True)
        if (
            parsed.thresholds
        ):  # only then: results need numpy, which takes longer to load than most checks last
            from netsim.results.thresholds.evaluate import check_threshold_resources

            check_threshold_resources(model)
    except ScenarioError as error:
        return Checked(error.problems)
    limits = [limit.model_dump(mode="json") for limit in check_limits(model)]
    return Checked(
        [],
        _counts(parsed, model),
        limits,
        [note.model_dump(mode="json") for note in parsed.findings],
    )


def _counts(scenario: Scenario, model: Model) -> dict[str, int]:
    """How much there is of everything."""
    return {
        "nodes": len(model.nodes),
        "networks": len(scenario.networks),
        "services": len(model.services),
        "tasks": len(model.tasks),
        "workloads": len(scenario.load),
        "expectations": len(scenario.thresholds),
    }
