"""`netsim.run`: its options, progress reports and Ctrl-C, with a fake engine."""

from __future__ import annotations

import signal
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace

import pytest

import netsim
from netsim.core.errors import Interrupted
from netsim.results.records.run_record import RunRecord
from netsim.simulation.runner import run as runner
from tests.results.fake_results import make_run_record, make_scenario


@dataclass
class FakeEngine:
    """Records the seed and number of each run, and can press Ctrl-C during one of its calls."""

    calls: list[tuple[int, int]] = field(default_factory=list)
    interrupt_at_call: int | None = None

    def __call__(
        self,
        scenario: netsim.Scenario,
        model: object,
        seed: int,
        replication: int,
        on_progress: Callable[[int], None] | None = None,
        stop: Callable[[], bool] | None = None,
    ) -> RunRecord:
        """Return a fake record, which is incomplete if the run was interrupted."""
        if on_progress is not None:
            on_progress(-scenario.warmup_ps)
            on_progress(scenario.duration)
        if len(self.calls) == self.interrupt_at_call:
            signal.raise_signal(signal.SIGINT)
        self.calls.append((seed, replication))
        return replace(make_run_record(replication), complete=not (stop and stop()))


@pytest.fixture
def engine(monkeypatch: pytest.MonkeyPatch) -> FakeEngine:
    """Replace the simulation engine by a fake."""
    fake = FakeEngine()
    monkeypatch.setattr(runner, "get_simulator", lambda *args, **kwargs: fake)
    return fake


@pytest.mark.slow
def test_seed_and_runs_default_to_the_scenario(engine: FakeEngine) -> None:
    result = netsim.run(make_scenario())

    assert engine.calls == [(1, 0), (1, 1), (1, 2)]
    assert (result.manifest.runs, result.manifest.engine) == (3, "fast")


@pytest.mark.slow
def test_seed_and_runs_override_the_scenario_and_appear_in_the_command(engine: FakeEngine) -> None:
    result = netsim.run(make_scenario(), seed=7, runs=2)

    assert engine.calls == [(7, 0), (7, 1)]
    assert "--seed 7 --runs 2" in result.manifest.command.format_for_shell()


@pytest.mark.parametrize(
    "option",
    [
        {"runs": 0},
        {"engine": "warp"},
        {"effort": "lots"},
        {"stopping": netsim.Stopping(precision=2)},
    ],
    ids=lambda option: next(iter(option)),
)
def test_invalid_option_raises_a_netsim_error(option: dict[str, object]) -> None:
    with pytest.raises(netsim.NetsimError):
        netsim.run(make_scenario(), **option)


@pytest.mark.usefixtures("engine")
def test_progress_rises_to_one() -> None:
    fractions: list[float] = []

    netsim.run(
        make_scenario(), runs=2, progress=netsim.ProgressCallbacks(on_progress=fractions.append)
    )

    assert fractions == sorted(fractions)
    assert fractions[0] <= 0.5
    assert fractions[-1] == 1.0


def test_ctrl_c_keeps_the_completed_runs_and_restores_the_handler(engine: FakeEngine) -> None:
    engine.interrupt_at_call = 1
    handler = signal.getsignal(signal.SIGINT)

    result = netsim.run(make_scenario())

    assert (len(engine.calls), result.manifest.runs, result.interrupted) == (2, 1, True)
    assert [warning.params for warning in result.warnings] == [{"completed": 1, "planned": 3}]
    assert signal.getsignal(signal.SIGINT) is handler


def test_ctrl_c_during_the_first_run_raises(engine: FakeEngine) -> None:
    engine.interrupt_at_call = 0

    with pytest.raises(Interrupted):
        netsim.run(make_scenario())


def test_ctrl_c_during_the_capacity_search_keeps_all_runs(engine: FakeEngine) -> None:
    engine.interrupt_at_call = 3

    result = netsim.run(make_scenario(), effort="quick", failure_matrix=False)

    assert (result.manifest.runs, result.interrupted) == (3, True)
    assert result.warnings[-1].code == "run_warning.advice_interrupted"
    assert result.summary.capacity is None


@pytest.mark.slow
@pytest.mark.usefixtures("engine")
def test_run_works_outside_the_main_thread() -> None:
    with ThreadPoolExecutor(1) as executor:
        assert executor.submit(netsim.run, make_scenario()).result().status == "pass"
