"""Settings for all tests: deterministic Hypothesis examples, only verdicts, one compilation."""

from __future__ import annotations

import gc
import os
from collections.abc import Generator
from pathlib import Path

import numpy as np
import pytest
from hypothesis import settings

from tests.suites import mark_suites

# The searches are slow, so tests that need them request an effort explicitly.
os.environ.setdefault("NETSIM_EFFORT", "verdict")
# The test workers already use all cores.
os.environ.setdefault("NETSIM_JOBS", "1")
# Tests of the simulator must simulate.
os.environ["NETSIM_NO_CACHE"] = "1"
# Terminal output wraps at this width, also in the commands that tests start.
os.environ["COLUMNS"] = "100"

# Deadlines are off, because compilation and busy machines make timings unpredictable.
settings.register_profile("netsim", deadline=None, derandomize=True)
settings.load_profile("netsim")


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_setupnodes() -> None:
    """Compile the engine once, in parallel, before the test workers start."""
    from netsim.simulation.runner.precompile import precompile_engine

    precompile_engine(everything=True)


@pytest.hookimpl(wrapper=True)
def pytest_pycollect_makeitem() -> Generator[None, object, object]:
    """Assign the cases of each test function to their suites, before `-m` or an ID selects any."""
    collected = yield
    if isinstance(collected, list):
        mark_suites(collected)
    return collected


def pytest_collection_finish() -> None:
    """Exclude the imported modules and collected tests from garbage collection."""
    gc.collect()
    gc.freeze()


@pytest.fixture
def fixed_timer_phases(monkeypatch: pytest.MonkeyPatch) -> None:
    """Start the load balancer's checks with the warm-up, and the autoscalers' timers after it."""
    monkeypatch.setattr(
        "netsim.simulation.coupling.lb_health_checks.LoadBalancerHealthChecks.draw_phase_ps",
        lambda self, node: -self.scenario.warmup_ps,
    )
    monkeypatch.setattr(
        "netsim.simulation.controlplane.managers.autoscale.Autoscaler.draw_first_evaluation_ps",
        lambda self, service, interval_ps: interval_ps,
    )


@pytest.fixture
def fixed_backend_order(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make every node list the initial tasks as if they had started one by one, in slot order."""
    monkeypatch.setattr(
        "netsim.simulation.dataplane.setup.flow_tables.ConntrackAndIpvsRegistry._draw_order",
        lambda self, copies: np.arange(copies.initial_count),
    )


@pytest.fixture
def run_cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Turn on an empty cache of runs in this process, and return its folder."""
    monkeypatch.delenv("NETSIM_NO_CACHE")
    monkeypatch.setattr("netsim.simulation.runner.cache.get_cache_root", lambda: str(tmp_path))
    return tmp_path / "runs"
