"""Requests of a thread on a core where others always compute, as a real kernel (EEVDF) serves them, and what fairness says."""

from __future__ import annotations

import json
from functools import cache
from pathlib import Path

import numpy as np
import pytest

from tests.helpers import ROOT, run, scenario_from

TEXT = """
netsim: 1
duration: 200s
warmup: 5s
nodes: {{host: {{role: manager, cores: 1, count: 2, profile: turns.yaml}}}}
networks: {{net: {{driver: overlay}}}}
services:
  src: {{networks: [net], placement: {{constraints: [node.hostname == host-1]}}}}
  a: {{networks: [net], placement: {{constraints: [node.hostname == host-2]}}, work: {{cpu: {cpu_us}us, workers: 1}}}}
  batch: {{networks: [net], placement: {{constraints: [node.hostname == host-2]}}, work: {{background_threads: {busy}}}}}
load:
  asks: {{from: src, to: a, rate: {{poisson: {rate}/s}}, connection: {{pool: 1}}}}
"""
#: A kernel with 250 ticks a second looks every 4 ms whether a time slice is over. Reading and writing cost a microsecond each, so a
#: request is more than one work of its thread.
PROFILE = """
name: turns
base: zero
quantum: {value: 4, unit: ms}
stages:
  tcp.send: {fixed: 1000}
  tcp.recv: {fixed: 1000}
"""
ROWS = json.loads((ROOT / "tests/data/lab/turns.json").read_text(encoding="utf-8"))["rows"]
QUIET_MS = {row["work_ms"]: row["late"]["p50_ms"] for row in ROWS if row["busy"] == 0}


@cache
def waits_ms(folder: Path, busy: int, cpu_us: int, rate: float) -> np.ndarray:
    """How long each request waits for the core."""
    (folder / "turns.yaml").write_text(PROFILE)
    text = TEXT.format(busy=busy, cpu_us=cpu_us, rate=rate)
    log = run(scenario_from(text, folder), 0).workloads["asks"].log
    assert (log.outcome == 0).all()
    return np.array([s.get("queue:cpu", 0) / 1e9 for s in log.split])


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("turns")


@pytest.mark.parametrize(
    "row", [row for row in ROWS if row["busy"]], ids=lambda row: f"{row['busy']}x{row['work_ms']}ms"
)
def test_a_real_kernel_lets_them_wait_as_long(row: dict[str, object], folder: Path) -> None:
    """Nothing was fitted. What a request takes on the quiet core is not waiting. Of 200 waits, of which one in ten is of some
    milliseconds where the work is short, the mean is known to 0.05 ms or 5 %."""
    late, quiet = row["late"], QUIET_MS[row["work_ms"]]
    found = waits_ms(folder, row["busy"], round(1e3 * row["cpu_ms"]), row["rate_per_s"])
    assert found.mean() == pytest.approx(late["mean_ms"] - quiet, rel=0.1, abs=0.1)
    assert (
        np.quantile(found, 0.9) == pytest.approx(late["p90_ms"] - quiet, rel=0.35, abs=0.5)
        or row["work_ms"] < 1
    )


@pytest.mark.parametrize("busy", [1, 3])
@pytest.mark.parametrize("cpu_us", [100, 1000, 10_000])
def test_a_thread_waits_as_long_as_it_works_for_each_that_computes(
    busy: int, cpu_us: int, folder: Path
) -> None:
    """Whoever asks for less than its share has as much as each other thread while it wants any: it lacks what it waited for, and brings that along.
    Lags are forgotten down to nothing and not up, so it may be a little less."""
    found = waits_ms(folder, busy, cpu_us, 10 / (busy + 1))
    assert 0.8 * busy * cpu_us / 1e3 < found.mean() < 1.05 * busy * cpu_us / 1e3


def test_stages_of_one_request_wait_once(folder: Path) -> None:
    """Beside one thread that computes nobody waits twice for 0.1 ms of work: no longer than one time slice, and what is left of the work after it."""
    assert waits_ms(folder, 1, 100, 20).max() <= 4.0 + 0.01
