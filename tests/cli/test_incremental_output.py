"""`netsim run` prints each section as soon as it is final, and the text is the same as a whole."""

from __future__ import annotations

import signal
import time
from unittest import mock

import pytest

import netsim
from netsim.analysis.experiment.run_store import Order, RunStore
from netsim.analysis.inputs.loading import loads
from netsim.report.text.terminal import IncrementalRunText, render_run
from netsim.results.result import ResultData
from netsim.scenario.schema.root import Scenario
from tests.helpers import REPO_ROOT

pytestmark = pytest.mark.slow

SMALL = """netsim: 1
duration: 2s
warmup: 200ms
nodes: {node: {role: manager, cores: 1}}
services: {web: {ports: ['80:80'], work: {cpu: 1ms}}}
load: {users: {from: outside, to: 'web:80', rate: 300/s, connection: {pool: 200}}}
thresholds: [users.latency.p99 < 1s]
"""


def render_pieces(scenario: Scenario, *, failure_matrix: bool = False) -> list[str]:
    """Return what is printed after each step, and check that it adds up to the whole text."""
    text = IncrementalRunText(verbose=False)
    pieces = []

    def show(partial: ResultData) -> None:
        pieces.append(text.render_finished_sections(partial))

    result = netsim.run(
        scenario,
        runs=2,
        effort="quick",
        failure_matrix=failure_matrix,
        progress=netsim.ProgressCallbacks(on_partial_result=show),
    )
    pieces.append(text.render_remaining_sections(result, None))
    assert "\n".join(filter(None, pieces)) == render_run(result)
    return pieces


@pytest.mark.full
def test_max_load_of_zero_comes_before_the_recommendations() -> None:
    overrides = {"services.web.work.io_wait": "50ms", "load.users.timeout": "40ms"}

    *_, after_search, rest = filter(None, render_pieces(loads(SMALL, overrides=overrides)))

    assert "CAPACITY" in after_search
    assert "RECOMMENDATIONS" in rest


@pytest.mark.full
def test_thresholds_come_before_capacity_and_capacity_before_the_verdict() -> None:
    after_runs, after_search, rest = filter(None, render_pieces(loads(SMALL)))

    assert "THRESHOLDS" in after_runs
    assert after_search.split()[0] == "CAPACITY"
    assert rest.splitlines()[-1].startswith("PASS")


def test_ctrl_c_keeps_the_capacity_that_was_already_shown() -> None:
    def interrupt_after_search(partial: ResultData) -> None:
        if partial.summary.capacity:
            signal.raise_signal(signal.SIGINT)

    progress = netsim.ProgressCallbacks(on_partial_result=interrupt_after_search)
    result = netsim.run(loads(SMALL), runs=2, effort="quick", progress=progress)

    assert not result.summary.capacity.is_confirmed
    assert {"step": "capacity_range"} in [warning.params for warning in result.warnings]
    assert {row.method for row in result.summary.failure_matrix} <= {"screened"}


@pytest.mark.full
def test_only_the_header_is_printed_while_a_threshold_waits_for_the_failure_matrix() -> None:
    scenario = loads(SMALL, overrides={"thresholds": "['failure_matrix.update.errors_for < 1h']"})

    assert not any("THRESHOLDS" in x for x in render_pieces(scenario, failure_matrix=True)[:2])


@pytest.mark.full
@pytest.mark.parametrize(
    "overrides",
    [
        {"load.users.rate": "1500/s"},
        {"load.users.timeout": "1ms"},
        {"duration": "20s", "faults": "[{at: 1s, kill_task: web.1}]"},
    ],
    ids=["overloaded", "failing-at-any-load", "fault"],
)
def test_thresholds_come_first_whatever_the_verdict(overrides: dict[str, str]) -> None:
    assert "THRESHOLDS" in render_pieces(loads(SMALL, overrides=overrides))[0]


@pytest.mark.full
def test_capacity_comes_before_the_failure_matrix() -> None:
    *early, rest = filter(None, render_pieces(loads(SMALL), failure_matrix=True))

    assert "CAPACITY" in early[-1]
    assert "FAILURE MATRIX" in rest


@pytest.mark.full
def test_pieces_of_a_stack_file_add_up() -> None:
    stack = REPO_ROOT / "benchmarks/scenarios/first-stack.yml"

    render_pieces(netsim.load(stack))


@pytest.mark.parametrize("is_verdict_known", [True, False])
def test_time_limit_ends_the_answer_with_what_is_known(*, is_verdict_known: bool) -> None:
    clock = mock.Mock(wraps=time, monotonic=lambda: 0.0)

    def pass_the_limit(_: object) -> None:
        clock.monotonic = lambda: 61.0

    def simulate(store: RunStore, order: Order, *args: object) -> object:
        if order.run_index == 2 and not is_verdict_known:
            pass_the_limit(None)
        return start_run(store, order, *args)

    start_run = RunStore._simulate
    with (
        mock.patch("netsim.analysis.run.time", clock),
        mock.patch.object(RunStore, "_simulate", simulate),
    ):
        result = netsim.run(
            loads(SMALL),
            effort="quick",
            stopping=netsim.Stopping(max_time_s=60),
            execution=netsim.Execution(jobs=1),
            progress=netsim.ProgressCallbacks(on_partial_result=pass_the_limit),
        )

    assert (result.manifest.timed_out, result.interrupted) == (True, False)
    assert "max_load" in result.summary.skipped_steps
    assert result.status == ("pass" if is_verdict_known else "inconclusive")
