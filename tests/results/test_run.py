"""The run loop: engines, overrides, progress, and Ctrl-C."""

from __future__ import annotations

import os
import signal
import threading
from collections.abc import Callable
from typing import Any

import pytest

import netsim
from netsim.core.errors import EngineError, Interrupted
from netsim.simulation.runner import run as runner
from tests.results.fake_results import S, record, scenario


class Fake:
    """An engine that remembers what it was asked."""

    def __init__(self, interrupt_at: int | None = None) -> None:
        self.calls: list[tuple[int, int]] = []
        self.interrupt_at = interrupt_at

    def __call__(
        self,
        scenario: Any,
        model: Any,
        seed: int,
        replication: int,
        on_progress: Callable[[int], None] | None = None,
        stop: Callable[[], bool] | None = None,
    ) -> Any:
        self.calls.append((seed, replication))
        found = record(replication)
        if on_progress is not None:
            on_progress(-scenario.warmup_ps)
            on_progress(scenario.duration)
        if replication == self.interrupt_at:
            os.kill(os.getpid(), signal.SIGINT)
            assert stop is not None
            assert stop()
            found.complete = False
        return found


@pytest.fixture
def engine(monkeypatch: pytest.MonkeyPatch) -> Fake:
    fake = Fake()
    monkeypatch.setattr(runner, "get_simulator", lambda name, same=None: fake)
    return fake


def test_seed_and_replications(engine: Fake) -> None:
    assert netsim.run(scenario()).data["manifest"]["replications"] == 3
    assert engine.calls == [(1, 0), (1, 1), (1, 2)]
    engine.calls.clear()
    netsim.run(scenario(), seed=7, runs=2)
    assert engine.calls == [(7, 0), (7, 1)]
    with pytest.raises(ValueError, match="1 to 10000 replications"):
        netsim.run(scenario(), runs=0)


def test_progress_rises_to_one(engine: Fake) -> None:
    told: list[float] = []
    netsim.run(scenario(), runs=2, progress=netsim.ProgressCallbacks(on_progress=told.append))
    assert told == [0.0, 0.5, 0.5, 1.0, 1.0]


def test_engines(engine: Fake) -> None:
    assert netsim.run(scenario(), engine="auto").data["manifest"]["engine"] == "fast"
    with pytest.raises(EngineError, match="expected an engine"):
        netsim.run(scenario(), engine="warp")


def test_ctrl_c_keeps_what_is_complete(monkeypatch: pytest.MonkeyPatch) -> None:
    fake = Fake(interrupt_at=1)
    monkeypatch.setattr(runner, "get_simulator", lambda name, same=None: fake)
    before = signal.getsignal(signal.SIGINT)
    found = netsim.run(scenario())
    assert len(fake.calls) == 2
    assert found.interrupted
    assert found.data["manifest"]["replications"] == 1
    assert found.warnings == ["Interrupted: 1 of 3 replications are complete and reported."]
    assert signal.getsignal(signal.SIGINT) is before


def test_ctrl_c_before_the_first_is_complete(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(runner, "get_simulator", lambda name: Fake(interrupt_at=0))
    with pytest.raises(Interrupted):
        netsim.run(scenario())


def test_ctrl_c_while_other_loads_are_tried_keeps_all_numbers(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    fake = Fake()

    def simulate(*args: Any) -> Any:
        if len(fake.calls) == 3:
            os.kill(os.getpid(), signal.SIGINT)
        found = fake(*args)
        found.complete = not args[-1]()  # stop
        return found

    monkeypatch.setattr(runner, "get_simulator", lambda name, same=None: simulate)
    found = netsim.run(scenario(), advice="quick")
    assert found.data["manifest"]["replications"] == 3
    assert not found.interrupted
    assert found.warnings[-1].startswith(
        "Interrupted: the numbers are complete, but what limits the load"
    )
    assert "was not looked for" in found.data["answer"]["text"]
    assert found.data["answer"]["curve"] == []


def test_works_outside_the_main_thread(engine: Fake) -> None:
    found: list[Any] = []
    thread = threading.Thread(target=lambda: found.append(netsim.run(scenario())))
    thread.start()
    thread.join()
    assert found[0].status == "pass"


def test_public_names() -> None:
    for name in netsim.__all__:
        assert getattr(netsim, name) is not None
    assert "run" in dir(netsim)
    with pytest.raises(AttributeError, match="no attribute 'nothing'"):
        netsim.nothing  # noqa: B018
    assert S == 10**12
