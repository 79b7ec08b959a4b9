"""netsim simulates Docker Swarm networking to predict capacity, bottlenecks and failover.

Start with `run`, which simulates a scenario or stack file and returns a `Result`. `check` and
`trace` inspect a scenario without simulating it; `fix`, `sweep`, `plan` and `compare` run several
variants. `Simulation` is a single run to which you can add SimPy processes. Every exception
derives from `NetsimError`.
"""

from __future__ import annotations

from importlib import import_module  # noqa: TID251 (the public names are imported lazily)
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from netsim.analysis.experiment.runner import Execution as Execution
    from netsim.analysis.experiment.stopping import Stopping as Stopping
    from netsim.analysis.plan.planner import SearchOptions as SearchOptions
    from netsim.analysis.progress import ProgressCallbacks as ProgressCallbacks
    from netsim.analysis.sweep.sensitivity import Sensitivity as Sensitivity
    from netsim.api.check import CheckReport as CheckReport
    from netsim.api.check import check as check
    from netsim.api.compare import Comparison as Comparison
    from netsim.api.compare import compare as compare
    from netsim.api.compare_options import OptionComparison as OptionComparison
    from netsim.api.compare_options import compare_options as compare_options
    from netsim.api.fix import Fix as Fix
    from netsim.api.fix import fix as fix
    from netsim.api.load import load as load
    from netsim.api.plan import Plan as Plan
    from netsim.api.plan import plan as plan
    from netsim.api.result import Result as Result
    from netsim.api.run import run as run
    from netsim.api.simulation.simulation import Simulation as Simulation
    from netsim.api.stored import load_result as load_result
    from netsim.api.sweep import Sweep as Sweep
    from netsim.api.sweep import sweep as sweep
    from netsim.api.trace import Trace as Trace
    from netsim.api.trace import trace as trace
    from netsim.core.errors import EngineError as EngineError
    from netsim.core.errors import NetsimError as NetsimError
    from netsim.core.errors import ResultError as ResultError
    from netsim.core.extras import MissingExtraError as MissingExtraError
    from netsim.importers.stack.importer import import_stack as import_stack
    from netsim.network.model.problems import ModelError as ModelError
    from netsim.network.path.reachability import UnreachableError as UnreachableError
    from netsim.scenario.overrides import Overrides as Overrides
    from netsim.scenario.problems import Problem as Problem
    from netsim.scenario.problems import ScenarioError as ScenarioError
    from netsim.scenario.schema.root import Scenario as Scenario

#: The module that defines each public name. It is imported on first use, which keeps
#: `import netsim` and `netsim --help` fast.
_MODULE_BY_NAME = {
    "CheckReport": "netsim.api.check",
    "Comparison": "netsim.api.compare",
    "EngineError": "netsim.core.errors",
    "Execution": "netsim.analysis.experiment.runner",
    "Fix": "netsim.api.fix",
    "MissingExtraError": "netsim.core.extras",
    "ModelError": "netsim.network.model.problems",
    "NetsimError": "netsim.core.errors",
    "OptionComparison": "netsim.api.compare_options",
    "Overrides": "netsim.scenario.overrides",
    "Plan": "netsim.api.plan",
    "Problem": "netsim.scenario.problems",
    "ProgressCallbacks": "netsim.analysis.progress",
    "UnreachableError": "netsim.network.path.reachability",
    "Result": "netsim.api.result",
    "ResultError": "netsim.core.errors",
    "Scenario": "netsim.scenario.schema.root",
    "ScenarioError": "netsim.scenario.problems",
    "SearchOptions": "netsim.analysis.plan.planner",
    "Sensitivity": "netsim.analysis.sweep.sensitivity",
    "Simulation": "netsim.api.simulation.simulation",
    "Stopping": "netsim.analysis.experiment.stopping",
    "Sweep": "netsim.api.sweep",
    "Trace": "netsim.api.trace",
    "check": "netsim.api.check",
    "compare": "netsim.api.compare",
    "compare_options": "netsim.api.compare_options",
    "fix": "netsim.api.fix",
    "import_stack": "netsim.importers.stack.importer",
    "load": "netsim.api.load",
    "load_result": "netsim.api.stored",
    "plan": "netsim.api.plan",
    "run": "netsim.api.run",
    "sweep": "netsim.api.sweep",
    "trace": "netsim.api.trace",
}
if not TYPE_CHECKING:  # Type checkers take the public names from the imports above.
    __all__ = list(_MODULE_BY_NAME)


def __getattr__(name: str) -> Any:
    """Import a public name when it is first used."""
    if name == "__version__":
        from netsim.results.versions import get_versions

        return get_versions()["netsim"]
    if name not in _MODULE_BY_NAME:
        raise AttributeError(f"module 'netsim' has no attribute '{name}'")
    return getattr(import_module(_MODULE_BY_NAME[name]), name)


def __dir__() -> list[str]:
    """List the public names, including those that are not imported yet."""
    return sorted({*globals(), *_MODULE_BY_NAME})
