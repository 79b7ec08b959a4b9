"""`netsim.run`: simulate a scenario."""

from __future__ import annotations

import os
from collections.abc import Sequence

from netsim.analysis import run as analysis
from netsim.analysis.experiment.runner import Execution
from netsim.analysis.experiment.stopping import Stopping
from netsim.analysis.inputs.loading import InputFiles
from netsim.analysis.progress import ProgressCallbacks
from netsim.api.result import Result
from netsim.network.model.entities import Model
from netsim.results.result import ResultData
from netsim.scenario.schema.root import Scenario


def run(
    scenario: Scenario | Model | InputFiles,
    *,
    seed: int | None = None,
    runs: int | None = None,
    first_run: int = 1,
    engine: str = "auto",
    effort: str | None = None,
    failure_matrix: bool | None = None,
    events: Sequence[str] = (),
    baseline: ResultData | str | os.PathLike[str] | None = None,
    stopping: Stopping | None = None,
    execution: Execution | None = None,
    progress: ProgressCallbacks | None = None,
) -> Result:
    """Simulate a scenario and return its metrics with 95% confidence intervals.

    Args:
        scenario: A `Scenario`, or one or several paths as for `netsim.load`.
        seed: The random seed. Defaults to the scenario's seed.
        runs: The number of independent runs. Defaults to the scenario's setting.
        first_run: The number of the first run. With the seed, it selects the random numbers.
        engine: "fast" (compiled), "reference" (the same code, interpreted), "flow" (a fluid model
            for bulk transfers only) or "auto".
        effort: "verdict" only decides the thresholds. "quick" adds the max load, the failure matrix
            and a recommendation, within a budget of work. "full" confirms more with plain runs. As
            on the command line, the default is `$NETSIM_EFFORT`, or else "quick".
        failure_matrix: Whether to test the loss of each node and zone, a rolling update of each
            service, and a drain of all nodes. With True, every row runs at the full load. By
            default, only the effort "verdict" leaves the matrix out.
        events: Faults and operations to replay, such as "freeze=app-5,for=90s". Or the only rows
            of the matrix, at the full load, such as "zone=*" or "update=web".
        baseline: An earlier result, or its path, for thresholds that are relative to a baseline.
        stopping: A rule that adds runs until a target precision is reached, and a time limit.
        execution: The number of processes or a Dask address. By default, all cores are used.
            This does not affect the results.
        progress: Functions that receive progress updates.

    Returns:
        The result. After Ctrl-C it holds the completed runs, and `Result.interrupted` is true.
        `summary.missing_parts` has any limit or later step that an internal error has left out.

    Raises:
        ScenarioError: The scenario is invalid. The exception lists every problem.
        EngineError: An option is invalid, or the engine cannot run the scenario in the available
            memory.
        ResultError: The baseline cannot be read.
        TimeLimitError: The time limit ended before the first run was complete.
        KeyboardInterrupt: Ctrl-C was pressed before the first run was complete.

    Example:
        >>> import netsim
        >>> result = netsim.run("scenarios/quickstart.yaml", runs=2, effort="verdict")
        >>> result.thresholds[1].text, result.thresholds[1].status
        ('users.errors < 0.1%', 'pass')
        >>> result.workloads.index.tolist()
        ['users']
    """
    result = analysis.run(
        scenario,
        seed=seed,
        runs=runs,
        first_run=first_run,
        engine=engine,
        effort=effort,
        failure_matrix=failure_matrix,
        events=events,
        baseline=baseline,
        stopping=stopping,
        execution=execution,
        progress=progress,
    )
    return Result.wrap(result)
