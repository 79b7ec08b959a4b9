"""Many points of one scenario: ``netsim.sweep("sweep.yaml")`` runs them and gives one tidy table.

1. `spec` reads the sweep file; `axes` makes points of what is varied, and `constraints` leaves some out.
2. `run` looks each point up in the `store`, and gives the others to `executors`, where `work` simulates one.
3. `table` has a row for each. `answers`, `sizes` and `sensitivity` say what they show, `figures` and `page` draw it.

`plan` searches instead, over the `variants` of a scenario; `plan_words` and `plan_page` tell its answer.
The package itself can be called, since its name is also that of the function.
"""

from __future__ import annotations

import sys
from types import ModuleType
from typing import Any


class _Callable(ModuleType):
    """A module that runs a sweep when it is called; see `netsim.analysis.sweep.run.sweep`."""

    def __call__(self, *args: Any, **kwargs: Any) -> Any:
        from netsim.analysis.sweep.run import sweep

        return sweep(*args, **kwargs)


sys.modules[__name__].__class__ = _Callable
