"""Settings of all tests: no deadlines, since compiling and busy machines take their time; fixed examples; one compile."""

from __future__ import annotations

import gc
import os

import pytest
from hypothesis import settings

#: Tests ask one thing each; those of advice ask for it.
os.environ.setdefault("NETSIM_ADVICE", "none")

settings.register_profile("netsim", deadline=None, derandomize=True)
settings.load_profile("netsim")


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_setupnodes() -> None:
    """All processes of tests need compiled code: it is made on all cores before they begin, and not by each of them."""
    from netsim.simulation.runner.precompile import precompile_engine

    precompile_engine(everything=True)


def pytest_collection_finish() -> None:
    """What was imported and collected stays: Python need not look through it for cycles again and again."""
    gc.collect()
    gc.freeze()
