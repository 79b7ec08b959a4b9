"""netsim predicts how a Docker Swarm carries a load: ``netsim.run("scenario.yaml")``."""

from __future__ import annotations

import os
from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from netsim.audit.checked import Checked, check
    from netsim.model.problems import ModelError
    from netsim.path.paths import ReachError
    from netsim.path.traced import Trace, trace
    from netsim.results.compare import Comparison
    from netsim.results.comparing import compare
    from netsim.results.errors import EngineError, ResultError
    from netsim.results.files import load_result
    from netsim.results.result import Result
    from netsim.results.run import run
    from netsim.scenario.load import load
    from netsim.scenario.overrides import Overrides
    from netsim.scenario.problems import Problem, ScenarioError
    from netsim.scenario.schema import Scenario
    from netsim.stack.importing import import_stack
    from netsim.sweep.plan import Plan, plan

# Each thread of NumPy's and SciPy's OpenBLAS spins for 2**28 cycles after it is loaded, waiting for work that netsim has none of. They still work for who has some.
os.environ.setdefault("OPENBLAS_THREAD_TIMEOUT", "16")

#: Public name -> the module that holds it, imported when first used.
_HOMES = {
    "Checked": "netsim.audit.checked",
    "Comparison": "netsim.results.compare",
    "EngineError": "netsim.results.errors",
    "ModelError": "netsim.model.problems",
    "Overrides": "netsim.scenario.overrides",
    "Plan": "netsim.sweep.plan",
    "Problem": "netsim.scenario.problems",
    "ReachError": "netsim.path.paths",
    "Result": "netsim.results.result",
    "ResultError": "netsim.results.errors",
    "Scenario": "netsim.scenario.schema",
    "ScenarioError": "netsim.scenario.problems",
    "Trace": "netsim.path.traced",
    "check": "netsim.audit.checked",
    "compare": "netsim.results.comparing",
    "import_stack": "netsim.stack.importing",
    "load": "netsim.scenario.load",
    "load_result": "netsim.results.files",
    "plan": "netsim.sweep.plan",
    "run": "netsim.results.run",
    "trace": "netsim.path.traced",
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
