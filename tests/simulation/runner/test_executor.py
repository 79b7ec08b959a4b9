"""Parallel execution: identical results, clean interruption and dying workers."""

from __future__ import annotations

import json
import logging
import multiprocessing
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from unittest.mock import Mock

import pytest

import netsim
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import open_runner
from netsim.analysis.inputs.loading import loads
from netsim.core.errors import WorkerDiedError
from netsim.core.process_pool import ProcessPool
from netsim.simulation.runner.executor import Executor
from tests.analysis.failures.scenarios import SHOP
from tests.helpers import REPO_ROOT, SECOND_PS, skip_on_windows
from tools.examples import EXAMPLE_FILES

SCENARIO = EXAMPLE_FILES["single-host-bridge"]


def simulate_to_json(jobs: int, engine: str, on_progress: Callable[[float], None]) -> str:
    scenario = netsim.load(SCENARIO).model_copy(
        update={
            "duration": SECOND_PS // 4 if engine == "fast" else SECOND_PS // 20,
            "warmup": SECOND_PS // 20,
        }
    )
    data = netsim.run(
        scenario,
        runs=3,
        engine=engine,
        execution=netsim.Execution(jobs=jobs),
        progress=netsim.ProgressCallbacks(on_progress=on_progress),
    ).to_dict()
    data["manifest"].pop("wall_s")
    return json.dumps(data)


@pytest.mark.full
@pytest.mark.parametrize("engine", ["fast", "reference"])
def test_result_does_not_depend_on_number_of_jobs(
    engine: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """With three replications on two workers, one simulates two of them."""
    monkeypatch.setattr("netsim.simulation.runner.executor.MAX_LOCAL_S", 0)
    serial_progress = list[float]()
    parallel_progress = list[float]()
    serial = simulate_to_json(1, engine, serial_progress.append)
    assert serial == simulate_to_json(2, engine, parallel_progress.append)
    for fractions in (serial_progress, parallel_progress):
        assert fractions[-1] == 1.0
        assert all(0 <= fraction <= 1 for fraction in fractions)


UNGUARDED_SCRIPT = f"""
import netsim
from netsim.analysis.inputs.loading import loads
from netsim.simulation.runner import executor

executor.MAX_LOCAL_S, pools = 0, []
executor.ProcessPool = lambda n, create=executor.ProcessPool: pools.append(n) or create(n)
result = netsim.run(loads({SHOP!r}), effort="quick", execution=netsim.Execution(jobs=2))
assert len(pools) == 2
print(result.to_json())
"""


@pytest.mark.full
def test_script_without_main_guard_gets_whole_answer_from_workers(tmp_path: Path) -> None:
    (script := tmp_path / "script.py").write_text(UNGUARDED_SCRIPT)

    parallel = json.loads(subprocess.check_output([sys.executable, "-Xutf8", script]))

    serial = json.loads(netsim.run(loads(SHOP), effort="quick").to_json())
    del serial["manifest"]["wall_s"], parallel["manifest"]["wall_s"]
    assert parallel == serial


@pytest.mark.slow
@pytest.mark.parametrize(
    ("memory", "asked", "jobs"), [("1TiB", 0, 8), ("200MiB", 0, 1), ("200MiB", 3, 3)]
)
def test_memory_limits_the_jobs_unless_they_are_given(
    monkeypatch: pytest.MonkeyPatch, memory: str, asked: int, jobs: int
) -> None:
    monkeypatch.setenv("NETSIM_JOBS", "8")
    monkeypatch.setenv("NETSIM_MEMORY", memory)
    with open_runner(netsim.Execution(jobs=asked), 1, "fast") as runner:
        runner.decide(Experiment(loads(SHOP)))

    assert runner.executor.jobs == jobs


@pytest.mark.slow
def test_call_is_repeated_after_its_worker_was_killed(tmp_path: Path) -> None:
    def die_once(flag: Path) -> int:
        if not flag.exists():
            flag.touch()
            signal.raise_signal(signal.SIGTERM)
        return 7

    with Executor(2) as pool:
        assert pool.call(die_once, tmp_path / "flag") == 7


@pytest.mark.slow
def test_pool_reports_killed_worker_and_can_be_used_again() -> None:
    with Executor(2) as pool:
        with pytest.raises(WorkerDiedError):
            pool.call(signal.raise_signal, signal.SIGTERM)
        assert pool.call(abs, -7) == 7


def test_stop_cancels_waiting_tasks() -> None:
    with Executor(2) as pool:
        assert pool.call(abs, -7, stop=lambda: True) is None


@pytest.mark.slow
def test_pool_warns_when_dask_cluster_has_no_workers(monkeypatch: pytest.MonkeyPatch) -> None:
    warning = Mock()
    monkeypatch.setattr(logging.getLogger("netsim"), "warning", warning)
    distributed = pytest.importorskip("distributed")
    with distributed.LocalCluster(
        n_workers=0, dashboard_address=None, processes=False, protocol="tcp://"
    ) as cluster:
        address = cluster.scheduler_address
        for _ in range(2):  # Only the first pool finds the cluster empty.
            with Executor(dask_address=address) as pool:
                cluster.scale(1)
                assert pool.call(abs, -7) == 7
    assert [call.args[1:] for call in warning.call_args_list] == [(address,)]


@pytest.mark.full
@skip_on_windows("there are no process groups to signal")
def test_ctrl_c_exits_with_130_and_leaves_no_processes(tmp_path: Path) -> None:
    command = [
        sys.executable,
        "-m",
        "netsim",
        "run",
        str(REPO_ROOT / "scenarios" / "quickstart.yaml"),
        "--engine",
        "reference",
        "--runs",
        "40",
        "--jobs",
        "2",
        "--out",
        str(tmp_path / "out"),
        "--set",
        "duration=5s",
    ]
    process = subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, start_new_session=True
    )
    deadline = time.monotonic() + 60
    while not (tmp_path / "out").exists() and time.monotonic() < deadline:
        time.sleep(0.1)
    time.sleep(2)  # Let the workers start simulating.
    os.killpg(process.pid, signal.SIGINT)
    _, stderr = process.communicate(timeout=60)
    assert process.returncode == 130
    assert "Traceback" not in stderr
    deadline = time.monotonic() + 10  # loky's resource tracker exits just after its parent.
    while is_group_alive(process.pid) and time.monotonic() < deadline:
        time.sleep(0.1)
    assert not is_group_alive(process.pid)


@pytest.mark.slow
@skip_on_windows("os.kill cannot send Ctrl-C to a single process")
def test_starting_worker_ignores_sigint() -> None:
    others = set(multiprocessing.active_children())
    with ProcessPool(1) as pool:
        future = pool.submit(abs, -7)
        (process,) = set(multiprocessing.active_children()) - others
        assert process.pid is not None
        for _ in range(20):
            os.kill(process.pid, signal.SIGINT)
            time.sleep(0.02)
        assert future.result(60) == 7


def is_group_alive(group: int) -> bool:
    try:
        os.killpg(group, 0)
    except ProcessLookupError:
        return False
    return True


@pytest.mark.slow
def test_earlier_item_gets_the_free_workers() -> None:
    finished = []

    def search(name: str) -> None:
        executor.map(lambda _: executor.call(time.sleep, 0.05), range(8))
        finished.append(name)

    with Executor(2) as executor:
        executor.map(lambda _: executor.call(time.sleep, 0), range(2))  # Starts both workers.
        executor.map(search, ["first", "second"])

    assert finished[-1] == "second"
