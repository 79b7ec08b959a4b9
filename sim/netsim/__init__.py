"""netsim simulates Docker Swarm networking to predict capacity, bottlenecks and failover.

Start with `run`, which simulates a scenario or stack file and returns a `Result`. `check` and
`trace` inspect a scenario without simulating it; `sweep`, `plan` and `compare` run several variants.
Every exception derives from `NetsimError`.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from netsim.analysis.check import Checked as Checked
    from netsim.analysis.check import check as check
    from netsim.analysis.compare.diff import Comparison as Comparison
    from netsim.analysis.compare.run import compare as compare
    from netsim.analysis.plan.search import Plan as Plan
    from netsim.analysis.plan.search import plan as plan
    from netsim.analysis.run import Execution as Execution
    from netsim.analysis.run import ProgressCallbacks as ProgressCallbacks
    from netsim.analysis.run import Stopping as Stopping
    from netsim.analysis.sweep.run import sweep as sweep
    from netsim.analysis.trace import Trace as Trace
    from netsim.analysis.trace import trace as trace
    from netsim.api.load import load as load
    from netsim.api.result import Result as Result
    from netsim.api.result import load_result as load_result
    from netsim.api.run import run as run
    from netsim.core.errors import EngineError as EngineError
    from netsim.core.errors import NetsimError as NetsimError
    from netsim.core.errors import ResultError as ResultError
    from netsim.importers.stack.importer import import_stack as import_stack
    from netsim.network.model.problems import ModelError as ModelError
    from netsim.network.path.routes import UnreachableError as UnreachableError
    from netsim.scenario.overrides import Overrides as Overrides
    from netsim.scenario.problems import Problem as Problem
    from netsim.scenario.problems import ScenarioError as ScenarioError
    from netsim.scenario.schema.root import Scenario as Scenario

#: The module that defines each public name. It is imported on first use, which keeps
#: `import netsim` and `netsim --help` fast.
_MODULE_BY_NAME = {
    "Checked": "netsim.analysis.check",
    "Comparison": "netsim.analysis.compare.diff",
    "EngineError": "netsim.core.errors",
    "Execution": "netsim.analysis.run",
    "ModelError": "netsim.network.model.problems",
    "NetsimError": "netsim.core.errors",
    "Overrides": "netsim.scenario.overrides",
    "Plan": "netsim.analysis.plan.search",
    "Problem": "netsim.scenario.problems",
    "ProgressCallbacks": "netsim.analysis.run",
    "ReachError": "netsim.network.path.routes",
    "Result": "netsim.api.result",
    "ResultError": "netsim.core.errors",
    "Scenario": "netsim.scenario.schema.root",
    "ScenarioError": "netsim.scenario.problems",
    "Stopping": "netsim.analysis.run",
    "Trace": "netsim.analysis.trace",
    "check": "netsim.analysis.check",
    "compare": "netsim.analysis.compare.run",
    "import_stack": "netsim.importers.stack.importer",
    "load": "netsim.api.load",
    "load_result": "netsim.api.result",
    "plan": "netsim.analysis.plan.search",
    "run": "netsim.api.run",
    "sweep": "netsim.analysis.sweep.run",
    "trace": "netsim.analysis.trace",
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
