"""`netsim.fix`: find and verify a patch for a stack file or scenario."""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping, Sequence
from html import escape

from pydantic import PrivateAttr

from netsim.analysis.experiment.runner import Execution
from netsim.analysis.fix import run as analysis
from netsim.analysis.fix.result import FixData
from netsim.analysis.inputs.loading import InputFiles
from netsim.analysis.progress import ProgressCallbacks
from netsim.api.json_document import JsonDocument
from netsim.core.errors import NetsimError
from netsim.core.file_patch import FilePatch
from netsim.core.output_files import write_text_files
from netsim.report.html.documents import render_fix
from netsim.report.messages import render
from netsim.report.text.fix import render_fix_text
from netsim.results.io import REPORT_FILE
from netsim.scenario.goals import Goals
from netsim.scenario.overrides import Overrides


class Fix(FixData, JsonDocument):
    """The result of `netsim.fix`. The diff is in `patch`, and the verdict in `status`."""

    _file_patch: FilePatch | None = PrivateAttr(default=None)

    def write(self) -> list[str]:
        """Apply the patch to the files atomically, and return the paths of those that changed.

        Raises:
            NetsimError: A file has changed since it was read, or the fix was loaded from a file.
            OSError: A file cannot be written.
        """
        if self._file_patch is None:
            raise NetsimError("a stored fix cannot edit files; apply its patch with `git apply`")
        self._file_patch.write()
        return self._file_patch.files

    def save(self, directory: str | os.PathLike[str]) -> list[str]:
        """Write `fix.json`, `fix.patch` and `report.html`, and return their paths."""
        texts = {"fix.json": self.to_json(), "fix.patch": self.patch, REPORT_FILE: render_fix(self)}
        return write_text_files(directory, texts)

    def _repr_html_(self) -> str:
        return f"<pre>{escape(render_fix_text(self))}</pre>"


def fix(
    file: InputFiles,
    *,
    zero_downtime: bool = False,
    n_plus: int = 0,
    zone_down: bool = False,
    spine_down: bool = False,
    accept: Sequence[str] = (),
    overrides: Mapping[str, object] | Overrides | None = None,
    seed: int | None = None,
    execution: Execution | None = None,
    progress: ProgressCallbacks | None = None,
    on_step: Callable[[str], None] | None = None,
    max_time_s: float | None = None,
) -> Fix:
    """Find a patch with which a stack or scenario meets its goals. No file is changed.

    The thresholds are always a goal. Without other goals or another load, the patch also removes
    the failures in updates and crashes that it can remove without new hardware.

    Args:
        file: One or several paths, as for `netsim.load`.
        zero_downtime: Whether rolling updates must not fail any request.
        n_plus: The number of nodes that may crash while the thresholds still hold.
        zone_down: Whether the thresholds must also hold with any one zone down.
        spine_down: Whether the thresholds must also hold with one spine switch down.
        accept: Services whose outage is a known risk. Their updates, and crashes that leave them
            no node to run on, are left out of the goals.
        overrides: Values to change in the file, as for `netsim.load`. They are not part of the
            patch. Use `Overrides(load=3)` for three times the load.
        seed: The random seed of the search. Defaults to the scenario's seed.
        execution: The number of processes, or a Dask address. This does not affect the results.
        progress: Only `on_compile` is called.
        on_step: Receives a line of text whenever the search moves on.
        max_time_s: The time after which the search ends with the changes so far.

    Returns:
        The patch, the manual steps, and each goal before and after the patch. After Ctrl-C or
        `max_time_s`, it is inconclusive and holds the changes that were found so far.

    Raises:
        ScenarioError: The scenario is invalid.
        EngineError: A goal is invalid.

    Example:
        >>> import netsim
        >>> result = netsim.fix("scenarios/quickstart.yaml", zero_downtime=True)  # doctest: +SKIP
        >>> print(result.patch)  # doctest: +SKIP
    """
    data, patch = analysis.fix(
        file,
        Goals(
            zero_downtime,
            n_plus,
            (accept,) if isinstance(accept, str) else tuple(accept),
            spine_down,
            zone_down,
        ),
        overrides=overrides,
        seed=seed,
        execution=execution or Execution(),
        progress=progress or ProgressCallbacks(),
        on_step=lambda step: on_step(render(step)) if on_step else None,
        max_time_s=max_time_s,
    )
    result = Fix.wrap(data)
    result._file_patch = patch
    return result
