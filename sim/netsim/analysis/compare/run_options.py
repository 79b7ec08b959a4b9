"""The arguments that both kinds of comparison have."""

from __future__ import annotations

from dataclasses import dataclass

from netsim.analysis.experiment.runner import Execution
from netsim.analysis.progress import ProgressCallbacks


@dataclass(frozen=True)
class RunOptions:
    """How each side of a comparison is simulated. `netsim.run` documents the fields."""

    seed: int | None
    runs: int | None
    engine: str
    effort: str | None
    execution: Execution | None
    progress: ProgressCallbacks | None

    def report_part(self, done: int, total: int) -> ProgressCallbacks:
        """Return the callbacks for one of some equal parts of the work, after `done` others."""
        whole = self.progress or ProgressCallbacks()
        report = whole.on_progress
        return ProgressCallbacks(
            on_progress=report and (lambda fraction: report((done + fraction) / total)),
            on_compile=whole.on_compile,
        )
