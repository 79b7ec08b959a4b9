"""A run that takes far more than its work explains is stopped, even if it checks for nothing."""

from __future__ import annotations

import threading
from dataclasses import replace

import pytest

from netsim.core import interrupt
from netsim.core.errors import Interrupted, RunawayError
from netsim.simulation.runner import guard
from netsim.simulation.runner import run as runner
from netsim.simulation.runner.executor import Executor
from tests.results.made_up import make_model

GB = 1e9


@pytest.fixture(autouse=True)
def look_often(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(interrupt, "WATCH_INTERVAL_S", 0.001)


def spin(*_: object) -> None:
    while True:
        pass


def test_request_to_stop_ends_a_calculation_that_never_looks() -> None:
    stop = threading.Event()
    stop.set()

    with pytest.raises(Interrupted), interrupt.stop_promptly(stop.is_set):
        spin()


@pytest.mark.parametrize("step", [(10, 0), (0, GB / 10)], ids=["time", "memory"])
def test_run_that_makes_no_progress_is_stopped(
    step: tuple[float, float], monkeypatch: pytest.MonkeyPatch
) -> None:
    uses = ((count * step[0], count * step[1]) for count in range(100))
    monkeypatch.setattr(guard.RunGuard, "_measure_use", lambda _: next(uses))
    monkeypatch.setattr(runner, "get_simulator", lambda *_, **__: spin)
    job = runner.SimulationJob(make_model(), "fast", seed=1)

    with pytest.raises(RunawayError):
        runner.simulate_replication(job, 0, Executor(), stop=lambda: False)


@pytest.mark.parametrize(("nodes", "is_stopped"), [(1000, False), (10, True)])
def test_steady_start_may_fill_ipvs_with_each_task_on_each_node(
    nodes: int, monkeypatch: pytest.MonkeyPatch, *, is_stopped: bool
) -> None:
    """The memory of 1,000 nodes with 10,000 tasks appears before the run has done any work."""
    costs = guard.load_unit_costs()
    filled_bytes = 1000 * 10_000 * costs["passed_backend_bytes"]
    uses = iter([(0, 0), (0, costs["guard_allowance_bytes"] + filled_bytes)])
    size = guard.RunSize.of_setup(make_model())
    monkeypatch.setattr(guard.RunGuard, "_measure_use", lambda _: next(uses))
    monkeypatch.setattr(guard.RunSize, "of_setup", lambda _: size)
    model = replace(make_model(), nodes=range(nodes), tasks=range(10_000))

    assert (guard.RunGuard(model).find_error() is RunawayError) == is_stopped


def test_slow_machine_is_not_stopped_but_earlier_work_pays_for_no_hang() -> None:
    excess = guard._Excess(used=0, per_work_s=20, most=120)

    slow = [excess.is_too_large(10 * second, further_work_s=1) for second in range(1, 1001)]

    assert not any(slow)
    assert excess.is_too_large(10_000 + 121, further_work_s=0)
