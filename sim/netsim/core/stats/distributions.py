"""Distributions and their inverses from SciPy, without the rest of `scipy.special`, which takes ten times as long to load: a third of a second
in every run."""

from __future__ import annotations

import importlib
import sys
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING, Any

_PACKAGE = "scipy.special"


def _functions() -> Any:
    """The module of compiled functions; where SciPy has it no longer, the whole package, which has the same."""
    if _PACKAGE not in sys.modules:
        scipy = importlib.import_module("scipy")
        stand_in = ModuleType(_PACKAGE)
        stand_in.__path__ = [str(Path(str(scipy.__file__)).with_name("special"))]
        sys.modules[_PACKAGE] = stand_in
        try:
            return importlib.import_module(f"{_PACKAGE}._ufuncs")
        except ImportError:
            pass
        finally:  # whoever asks for the package gets all of it
            del sys.modules[_PACKAGE]
    return importlib.import_module(_PACKAGE)


if TYPE_CHECKING:
    from scipy.special import betaincinv, nctdtrit, ndtri, pdtr, stdtr, stdtrit
else:
    _found = _functions()
    betaincinv, nctdtrit, ndtri = _found.betaincinv, _found.nctdtrit, _found.ndtri
    pdtr, stdtr, stdtrit = _found.pdtr, _found.stdtr, _found.stdtrit

__all__ = ["betaincinv", "nctdtrit", "ndtri", "pdtr", "stdtr", "stdtrit"]
