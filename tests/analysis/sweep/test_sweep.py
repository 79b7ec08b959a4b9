"""Sweeps end to end: the table, what is wrong with a file, points that are known, workers that die."""

from __future__ import annotations

import csv
import io
import os
import signal
import subprocess
import sys
from collections.abc import Callable
from concurrent.futures import Executor, Future
from contextlib import nullcontext
from pathlib import Path
from typing import Any

import pytest

import netsim
from netsim.analysis.sweep.sizing import sizes
from netsim.analysis.sweep.spec import read
from netsim.analysis.sweep.table import Point, Sweep, verdict
from netsim.analysis.sweep.worker import failover_metrics
from netsim.core.jit.compiled import CODE_CACHE_DIR
from netsim.scenario.problems import ScenarioError

SCENARIO = """netsim: 1
duration: 400ms
warmup: 0s
runs: 2
nodes: {m: {role: manager, cores: 2}}
networks: {n: {driver: overlay}}
services: {s: {networks: [n], ports: [{published: 80, target: 80}], work: {cpu: {exponential: {mean: 1ms}}}}}
load: {w: {from: outside, to: "s:80", rate: 200/s}}
thresholds: [w.latency.p50 < 1s]
"""
SLOW = """netsim: 1
duration: 3s
warmup: 200ms
nodes: {m: {role: manager, cores: 8}}
services: {s: {ports: ["80:80"], work: {io_wait: 10ms, workers: 3}}}
load: {users: {from: outside, to: "s:80", rate: 150/s}}
"""
GRID = "sweep: {scenario: s.yaml, vary: {services.s.replicas: [1, 2], load.w.rate: [100/s, 200/s, 300/s]}}"


class Here(Executor):
    """Runs points in this process: one of its own takes seconds to start."""

    def submit(self, fn: Callable[..., Any], /, *args: Any, **words: Any) -> Future[Any]:
        done: Future[Any] = Future()
        done.set_result(fn(*args, **words))
        return done


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A folder with a scenario; points are kept below it, compiled code where it always is."""
    from netsim.analysis.sweep import cache as store
    from netsim.analysis.sweep import run

    monkeypatch.setattr(run, "local", lambda jobs: nullcontext(Here()))
    monkeypatch.setattr(store, "folder", lambda: tmp_path / "points")
    (tmp_path / "s.yaml").write_text(SCENARIO)
    (tmp_path / "sweep.yaml").write_text(GRID)
    return tmp_path


def test_the_table(folder: Path) -> None:
    found: Sweep = netsim.sweep(folder / "sweep.yaml", engine="fast")
    assert found.counts() == {"ok": 6, "cached": 0}
    frame = found.frame
    assert list(frame["services.s.replicas"]) == [1, 1, 1, 2, 2, 2]
    assert list(frame["load.w.rate"]) == ["100/s", "200/s", "300/s"] * 2
    assert list(frame["expectations"]) == ["pass"] * 6
    assert (frame["w.throughput"].diff().iloc[[1, 2, 4, 5]] > 50).all()
    assert (frame["w.latency.p50.low"] <= frame["w.latency.p50"]).all()
    paths = found.save(folder / "out", parquet=True)
    assert [Path(path).name for path in paths] == [
        "points.parquet",
        "points.csv",
        "sweep.json",
        "report.html",
    ]
    header = (folder / "out" / "points.csv").read_text().splitlines()[0].split(",")
    assert header[:6] == [
        "point",
        "status",
        "reason",
        "expectations",
        "services.s.replicas",
        "load.w.rate",
    ]
    assert {"w.latency.p99", "w.latency.p99.low", "w.errors", "bottleneck.utilisation"} <= set(
        header
    )


def test_points_share_their_random_numbers(folder: Path) -> None:
    """The field varied here changes nothing that is drawn, so all points give the same latencies."""
    (folder / "sweep.yaml").write_text("sweep: {scenario: s.yaml, vary: {name: [a, b, c]}}")
    found = netsim.sweep(folder / "sweep.yaml", engine="fast")
    assert len({point.metrics["w.latency.mean"] for point in found.points}) == 1


def test_what_is_known_is_not_run_again(folder: Path) -> None:
    first = netsim.sweep(folder / "sweep.yaml", engine="fast")
    again = netsim.sweep(folder / "sweep.yaml", engine="fast")
    assert again.counts() == {"ok": 6, "cached": 6}
    assert again.csv() == first.csv()
    assert netsim.sweep(folder / "sweep.yaml", engine="fast", seed=9).counts()["cached"] == 0
    (folder / "s.yaml").write_text(SCENARIO.replace("1ms", "2ms"))
    assert netsim.sweep(folder / "sweep.yaml", engine="fast").counts()["cached"] == 0


def test_points_that_cannot_run_are_rows_with_a_reason(folder: Path) -> None:
    (folder / "sweep.yaml").write_text(
        "sweep: {scenario: s.yaml, vary: {services.s.replicas: [1, -1, 300]}}"
    )
    found = netsim.sweep(folder / "sweep.yaml", engine="fast")
    assert [point.status for point in found.points] == ["ok", "invalid", "limit"]
    assert (
        found.points[1].reason
        == "services.s.replicas: expected a whole number from 0 to 100000, got -1"
    )
    assert found.points[2].reason.startswith("addresses of ")


def test_what_is_offered_and_not_carried_is_a_failure(folder: Path) -> None:
    """Three workers of 10 ms answer 300/s; of 400/s a quarter waits for ever, without a time-out and so without an error."""
    (folder / "s.yaml").write_text(SLOW)
    (folder / "sweep.yaml").write_text(
        "sweep: {scenario: s.yaml, vary: {load.users.rate: [150/s, 400/s], services.s.work.workers: [3, 9]}, replications: 2}"
    )
    found = netsim.sweep(folder / "sweep.yaml", engine="fast")
    assert [verdict(point) for point in found.points] == ["pass", "pass", "fail", "pass"]
    assert [one.point and one.point.values["services.s.work.workers"] for one in sizes(found)] == [
        "3",
        "9",
    ]


def test_all_problems_of_a_file_at_once(folder: Path) -> None:
    (folder / "bad.yaml").write_text(
        "sweep:\n  scenario: s.yaml\n  vary:\n    services.s.replica: [1]\n    load.w.rate: {from: 1/s}\n"
        "  design: lhc\n  where: services.s.replicas > 3\n  poinst: 5\n"
    )
    with pytest.raises(ScenarioError) as error:
        read(folder / "bad.yaml")
    told = str(error.value).replace(f"{folder}/", "")
    assert told.splitlines() == [
        "bad.yaml:4:5: UNKNOWN_KEY sweep.vary.services.s.replica: expected a known key, got replica",
        "  help: did you mean services.s.replicas?",
        "bad.yaml:5:5: BAD_VALUE sweep.vary.load.w.rate: expected a number with its unit for to, got nothing",
        "bad.yaml:6:11: BAD_VALUE sweep.design: expected grid, lhs or sobol, got lhc",
        "bad.yaml:7:10: BAD_VALUE sweep.where: expected numbers, varied paths, + - * / and comparisons, got services.s.replicas",
        "bad.yaml:8:3: UNKNOWN_KEY sweep.poinst: expected a known key, got poinst",
        "  help: did you mean points?",
    ]


def command(folder: Path, *words: str) -> list[str]:
    return [
        sys.executable,
        "-m",
        "netsim",
        "sweep",
        str(folder / "sweep.yaml"),
        "--engine",
        "fast",
        *words,
    ]


def environment(folder: Path) -> dict[str, str]:
    """Points are kept below the folder, and compiled code is what there is already."""
    assert CODE_CACHE_DIR is not None
    link = folder / "cache" / "netsim" / Path(CODE_CACHE_DIR).name
    link.parent.mkdir(parents=True, exist_ok=True)
    if not link.exists():
        link.symlink_to(CODE_CACHE_DIR)
    return {
        **os.environ,
        "XDG_CACHE_HOME": str(folder / "cache"),
        "NETSIM_CACHE_DIR": str(folder / "cache"),
    }


@pytest.mark.slow
def test_the_same_bytes_by_any_number_of_workers(folder: Path) -> None:
    tables = []
    for jobs in ("1", "2", "3"):
        out = folder / jobs
        words = command(folder, "--jobs", jobs, "--no-cache", "--out", str(out), "--quiet")
        done = subprocess.run(
            words, env=environment(folder), capture_output=True, text=True, check=True
        )
        assert done.stdout == ""
        tables.append((out / "points.csv").read_bytes())
    assert tables[0] == tables[1] == tables[2]


@pytest.mark.slow
def test_a_dask_cluster_that_loses_a_worker_gives_the_same_bytes(folder: Path) -> None:
    distributed = pytest.importorskip("distributed")
    text = GRID.replace("[1, 2]", "[1, 2, 3, 4]").replace("s.yaml", "s.yaml, replications: 6")
    (folder / "sweep.yaml").write_text(text)
    here = netsim.sweep(folder / "sweep.yaml", engine="fast", cache=False)
    with distributed.LocalCluster(
        n_workers=2, threads_per_worker=1, processes=True, dashboard_address=None, host="127.0.0.1"
    ) as cluster:
        killed = []

        def progress(done: int, total: int, known: int) -> None:
            if done == 3 and not killed:
                victim = next(iter(cluster.workers.values()))
                killed.append(victim.pid)
                os.kill(victim.process.pid, signal.SIGKILL)

        there = netsim.sweep(
            folder / "sweep.yaml",
            engine="fast",
            cache=False,
            dask_address=cluster.scheduler_address,
            on_progress=progress,
        )
    assert killed
    assert there.csv() == here.csv()
    assert there.counts()["ok"] == 12


def test_no_dask_scheduler_there(folder: Path) -> None:
    """The command, less patient than users have it."""
    start = "import sys; from netsim.results import executor; executor.ANSWERS_WITHIN_S = 0.2; from netsim.cli.main import main; sys.exit(main())"
    words = [
        sys.executable,
        "-c",
        start,
        *command(folder, "--dask", "tcp://127.0.0.1:1", "--jobs", "1")[3:],
    ]
    done = subprocess.run(
        words, env=environment(folder), capture_output=True, text=True, check=False
    )
    assert done.returncode == 2
    assert "Traceback" not in done.stderr
    assert done.stderr.startswith("netsim: no Dask scheduler at tcp://127.0.0.1:1")


def test_the_failover_clock_is_a_column_with_the_share_that_got_so_far() -> None:
    row = {
        "fault": "cut a",
        "at_s": 1.0,
        "node_down_s": {
            "value": 12.0,
            "low": 11.0,
            "high": 13.0,
            "samples": [12.0, None, None, 12.0],
        },
    }
    assert failover_metrics("failover.1", row) == {
        "failover.1.node_down": 12.0,
        "failover.1.node_down.low": 11.0,
        "failover.1.node_down.high": 13.0,
        "failover.1.node_down.reached": 0.5,
    }


def test_a_sweep_over_faults_has_the_clock_of_real_results(folder: Path) -> None:
    (folder / "s.yaml").write_text(
        "netsim: 1\nduration: 40s\nwarmup: 0s\nnodes: {m: {role: manager, count: 3}, w: {count: 2}}\n"
        "networks: {net: {}}\nservices: {web: {replicas: 2, networks: [net]}}\nfaults: [{at: 1s, crash: w-1}]\n"
    )
    (folder / "sweep.yaml").write_text(
        "sweep: {scenario: s.yaml, vary: {faults: [[{at: 1s, crash: w-1}], [{at: 1s, link_down: w-2}]]}, replications: 2}\n"
    )
    found = netsim.sweep(folder / "sweep.yaml")
    assert found.counts()["ok"] == 2
    head = found.csv().splitlines()[0]
    assert "failover.1.node_down" in head
    assert "failover.1.gossip_removed.reached" in head


def test_a_spreadsheet_takes_no_cell_for_a_formula() -> None:
    texts = ["=1+1", "@SUM(A1)", "-2+3+A1", "-5ms", "+3 %", "a=b"]
    points = [Point(k, {"name": text}, "invalid", f"={k}", {}, {}) for k, text in enumerate(texts)]
    rows = csv.DictReader(io.StringIO(Sweep("s", ["name"], "grid", points).csv()))
    found = [(row["reason"], row["name"]) for row in rows]
    assert found == [
        (f"'={k}", text)
        for k, text in enumerate(["'=1+1", "'@SUM(A1)", "'-2+3+A1", "-5ms", "+3 %", "a=b"])
    ]
