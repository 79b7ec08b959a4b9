"""netsim predicts how a Docker Swarm carries a load: ``netsim.run("scenario.yaml")``."""

from __future__ import annotations

import os
from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from netsim.analysis.check import Checked, check
    from netsim.analysis.compare.diff import Comparison
    from netsim.analysis.compare.run import compare
    from netsim.analysis.plan.search import Plan, plan
    from netsim.analysis.trace import Trace, trace
    from netsim.core.errors import EngineError, ResultError
    from netsim.importers.stack.importer import import_stack
    from netsim.network.model.problems import ModelError
    from netsim.network.path.routes import ReachError
    from netsim.results.io import load_result
    from netsim.results.result import Result
    from netsim.scenario.loader import load
    from netsim.scenario.overrides import Overrides
    from netsim.scenario.problems import Problem, ScenarioError
    from netsim.scenario.schema.root import Scenario
    from netsim.simulation.runner.run import run

# Each thread of NumPy's and SciPy's OpenBLAS spins for 2**28 cycles after it is loaded, waiting for work that netsim has none of. They still work for who has some.
os.environ.setdefault("OPENBLAS_THREAD_TIMEOUT", "16")

#: Public name -> the module that holds it, imported when first used.
_HOMES = {
    "Checked": "netsim.analysis.check",
    "Comparison": "netsim.analysis.compare.diff",
    "EngineError": "netsim.core.errors",
    "ModelError": "netsim.network.model.problems",
    "Overrides": "netsim.scenario.overrides",
    "Plan": "netsim.analysis.plan.search",
    "Problem": "netsim.scenario.problems",
    "ReachError": "netsim.network.path.routes",
    "Result": "netsim.results.result",
    "ResultError": "netsim.core.errors",
    "Scenario": "netsim.scenario.schema.root",
    "ScenarioError": "netsim.scenario.problems",
    "Trace": "netsim.analysis.trace",
    "check": "netsim.analysis.check",
    "compare": "netsim.analysis.compare.run",
    "import_stack": "netsim.importers.stack.importer",
    "load": "netsim.scenario.loader",
    "load_result": "netsim.results.io",
    "plan": "netsim.analysis.plan.search",
    "run": "netsim.simulation.runner.run",
    "trace": "netsim.analysis.trace",
}

__all__ = [
    "Checked",
    "Comparison",
    "EngineError",
    "ModelError",
    "Overrides",
    "Plan",
    "Problem",
    "ReachError",
    "Result",
    "ResultError",
    "Scenario",
    "ScenarioError",
    "Trace",
    "check",
    "compare",
    "import_stack",
    "load",
    "load_result",
    "plan",
    "run",
    "sweep",
    "trace",
]


def __getattr__(name: str) -> Any:
    if name == "__version__":
        from netsim.results.build import versions

        return versions()["netsim"]
    if name == "sweep":  # the package itself can be called
        return import_module("netsim.sweep")
    if name not in _HOMES:
        raise AttributeError(f"module 'netsim' has no attribute '{name}'")
    value = getattr(import_module(_HOMES[name]), name)
    globals()[name] = value
    return value


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__})
