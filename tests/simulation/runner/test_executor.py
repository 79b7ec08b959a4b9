"""Replications in processes: the same numbers, a clean stop, and a word when a process dies."""

from __future__ import annotations

import json
import multiprocessing
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from pathlib import Path

import pytest

import netsim
from netsim.analysis.loading import loads
from netsim.core.errors import EngineError
from netsim.core.process_pool import create_process_pool
from netsim.results.records.run_record import RunRecord
from netsim.simulation.runner import executor
from tests.helpers import ROOT, S

SCENARIO = ROOT / "scenarios" / "single-host-bridge.yaml"


def numbers(jobs: int, engine: str, told: Callable[[float], None]) -> str:
    scenario = netsim.load(SCENARIO).model_copy(
        update={"duration": S // 4 if engine == "fast" else S // 20, "warmup": S // 20}
    )
    data = netsim.run(
        scenario,
        runs=3,
        engine=engine,
        execution=netsim.Execution(jobs=jobs),
        progress=netsim.ProgressCallbacks(on_progress=told),
    ).to_dict()
    data["manifest"].pop("wall_s")
    return json.dumps(data)


@pytest.mark.parametrize("engine", ["fast", "reference"])
def test_any_number_of_jobs_gives_the_same_bytes_and_the_progress_of_all(engine: str) -> None:
    """Three replications by two processes: one has two of them."""
    alone, together = list[float](), list[float]()
    assert numbers(1, engine, alone.append) == numbers(2, engine, together.append)
    for told in (alone, together):
        assert told[-1] == 1.0
        assert all(0 <= share <= 1 for share in told)


def test_a_process_that_dies_is_told(monkeypatch: pytest.MonkeyPatch) -> None:
    scenario = netsim.load(SCENARIO)
    monkeypatch.setattr(executor, "_replicate", _die)
    with (
        pytest.raises(EngineError, match="died"),
        executor.pool_at(2, scenario, "fast", 1, 2) as pool,
    ):
        pool.run(range(2), lambda: False, lambda clocks: None)


def test_a_replication_that_somebody_else_cancels_is_told() -> None:
    """As Dask does with all when its scheduler has gone: it is not that time was over."""

    def submit(_: int) -> Future[RunRecord]:
        future = Future[RunRecord]()
        future.cancel()
        future.set_running_or_notify_cancel()
        return future

    with pytest.raises(EngineError, match="the Dask scheduler has gone"):
        executor.Pool(submit, [0, 0], S).run(range(2), lambda: False, lambda clocks: None)


def test_who_waits_for_a_first_dask_worker_is_told_so(caplog: pytest.LogCaptureFixture) -> None:
    distributed = pytest.importorskip("distributed")
    with distributed.LocalCluster(
        n_workers=0, dashboard_address=None, processes=False, protocol="tcp://"
    ) as cluster:
        address = cluster.scheduler_address
        with executor.dask_client(address) as client:
            cluster.scale(1)
            client.wait_for_workers(1)
        with executor.dask_client(address):  # now there is one
            pass
    told = [record.getMessage() for record in caplog.records if record.name == "netsim"]
    assert told == [
        f"netsim: the Dask scheduler at {address} has no workers yet; waiting for one (dask worker {address})"
    ]


def _die(*_: object) -> None:
    os.kill(os.getpid(), signal.SIGKILL)


@pytest.mark.slow
def test_a_dask_cluster_that_loses_a_worker_gives_the_same_bytes() -> None:
    """A swarm of 200 nodes of which one dies, on two workers of which one is killed after the first replication."""
    distributed = pytest.importorskip("distributed")
    scenario = loads(
        "netsim: 1\nduration: 20s\nwarmup: 0s\nruns: 8\nswarm: {default_addr_pool_mask_length: 18}\n"
        "nodes: {m: {role: manager}, w: {count: 199}}\nnetworks: {app: {}}\nservices: {web: {replicas: 2000, networks: [app], ports: ['80:80']}}\n"
        "load: {users: {from: outside, to: 'web:80', rate: 500/s}}\nfaults: [{at: 1s, crash: w-7}]\n"
    )
    here, killed = netsim.run(scenario, advice="none").to_dict(), []
    with distributed.LocalCluster(
        n_workers=2, threads_per_worker=1, dashboard_address=None, host="127.0.0.1"
    ) as cluster:

        def progress(done: float) -> None:
            if done and not killed:
                killed.append(done)
                os.kill(next(iter(cluster.workers.values())).process.pid, signal.SIGKILL)

        there = netsim.run(
            scenario,
            advice="none",
            execution=netsim.Execution(dask_address=cluster.scheduler_address),
            progress=netsim.ProgressCallbacks(on_progress=progress),
        ).to_dict()
    assert killed[0] < 1
    assert here["manifest"].pop("wall_s") != there["manifest"].pop("wall_s")
    assert json.dumps(there) == json.dumps(here)


def test_ctrl_c_leaves_nobody_behind(tmp_path: Path) -> None:
    command = [
        sys.executable,
        "-m",
        "netsim",
        "run",
        str(ROOT / "scenarios" / "quickstart.yaml"),
        "--engine",
        "reference",
        "--replications",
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
    until = time.monotonic() + 12
    while (
        running(process.pid) < 4 and time.monotonic() < until
    ):  # two workers, and multiprocessing's own helper
        time.sleep(0.1)
    time.sleep(2)  # they simulate
    os.killpg(process.pid, signal.SIGINT)
    _, told = process.communicate(timeout=60)
    assert process.returncode == 130
    assert "Traceback" not in told
    until = time.monotonic() + 20
    while alive(process.pid):  # the whole group goes, multiprocessing's own helper last
        assert time.monotonic() < until
        time.sleep(0.1)


def test_a_worker_that_is_still_starting_does_not_hear_ctrl_c() -> None:
    others = set(multiprocessing.active_children())
    with create_process_pool(1) as pool:
        asked = pool.submit(abs, -7)
        (process,) = set(multiprocessing.active_children()) - others
        assert process.pid is not None
        for _ in range(20):
            os.kill(process.pid, signal.SIGINT)
            time.sleep(0.02)
        assert asked.result(60) == 7


def running(group: int) -> int:
    """Processes of a group."""
    found = 0
    for folder in Path("/proc").glob("[0-9]*"):
        with suppress(ProcessLookupError):
            found += os.getpgid(int(folder.name)) == group
    return found


def alive(group: int) -> bool:
    try:
        os.killpg(group, 0)
    except ProcessLookupError:
        return False
    return True
