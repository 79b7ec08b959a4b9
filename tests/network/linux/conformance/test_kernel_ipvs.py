"""IPVS scheduling decisions, compared with traces from a real kernel.

The recorded traces are always replayed. If user-mode Linux is installed, a slow test also records
new ones.
"""

from __future__ import annotations

import json
import os
from collections import Counter
from pathlib import Path

import numpy as np
import pytest

from tests.network.linux.conformance.cases import (
    generate_persistence_cases,
    generate_port_reuse_cases,
    generate_tcp_cases,
    generate_udp_cases,
)
from tests.network.linux.conformance.replay import replay
from tests.network.linux.conformance.timed_replay import IpvsTraceReplayerWithClock
from validation import uml

HERE = Path(__file__).parent
TRACE_DIR = HERE.parents[2] / "data" / "ipvs"


@pytest.mark.parametrize(
    ("name", "choices"),
    [
        ("linux-6.1.json", 1793),
        ("linux-6.1-flags.json", 2863),
        ("linux-6.1-udp.json", 730),
        ("linux-6.1-settings.json", 470),
    ],
)
def test_recorded_traces_are_reproduced(name: str, choices: int) -> None:
    replays = [replay(trace) for trace in json.loads((TRACE_DIR / name).read_text())]

    assert [each.first_difference for each in replays if not each.is_identical] == []
    assert sum(each.matched for each in replays) == choices


@pytest.mark.slow
def test_drop_entry_removes_entries_at_same_rate_as_kernel() -> None:
    """Each recorded count must be within four standard deviations of 40 simulated runs.

    A correct model fails that bound once in 3,000 counts (Student's t, 39 degrees of freedom).
    The tolerance also includes one scan (1/64 of the entries), because the phase of the kernel's
    timer is unknown. The recording and the seeds are fixed, so the test is deterministic.
    """
    trace = json.loads((TRACE_DIR / "linux-6.1-drop-entry.json").read_text())[0]
    count_steps = [i for i, op in enumerate(trace["ops"]) if op[0] == "entries"]
    runs = []
    for seed in range(40):
        results = list(IpvsTraceReplayerWithClock(trace, seed=seed).run())
        runs.append([results[i] for i in count_steps])
    for i, counts in zip(count_steps, np.transpose(runs), strict=True):
        assert abs(trace["results"][i] - counts.mean()) <= 4 * counts.std(ddof=1) + 400 / 64, i
    assert trace["results"][count_steps[-1]] < 130


def test_traces_cover_every_deterministic_scheduler() -> None:
    traces = [
        t
        for name in ("linux-6.1.json", "linux-6.1-flags.json")
        for t in json.loads((TRACE_DIR / name).read_text())
    ]
    seen = Counter(trace["scheduler"] for trace in traces)
    assert set(seen) >= set(uml.SCHEDULERS)
    assert {trace.get("flags") for trace in traces} >= {
        None,
        "sh-port",
        "sh-fallback",
        "mh-port",
        "mh-fallback",
    }


def test_replay_reports_first_mismatch() -> None:
    trace = json.loads((TRACE_DIR / "linux-6.1.json").read_text())[0]
    step = next(i for i, op in enumerate(trace["ops"]) if op[0] == "open" and i > 10)
    original_choice, trace["results"][step] = trace["results"][step], 99
    result = replay(trace)
    assert not result.is_identical
    assert result.first_difference == (
        f"operation {step} {trace['ops'][step]}: the kernel chose 99, netsim {original_choice}"
    )


@pytest.mark.full
@pytest.mark.skipif(
    bool(uml.describe_missing_tools()),
    reason=f"user-mode Linux needs: {uml.describe_missing_tools()}",
)
def test_fresh_traces_are_reproduced(tmp_path: Path) -> None:
    """Record and replay new random cases; set NETSIM_SEED to vary them.

    Known unexplained mismatch: with seed 48530, one connection of trace 34 fails with OSError or
    TimeoutError, depending on the machine's load, where netsim chooses destination 3.
    """
    seed = int(os.environ.get("NETSIM_SEED", 20_001))
    cases = tmp_path / "cases.json"
    traces = tmp_path / "traces.json"
    settings = generate_persistence_cases(seed, 2) + generate_port_reuse_cases(seed, 4)
    cases.write_text(
        json.dumps(generate_tcp_cases(seed, 2) + generate_udp_cases(seed, 1) + settings)
    )
    console_output = uml.run_script(HERE / "record_ipvs_traces.py", str(cases), str(traces))
    assert traces.exists(), console_output
    results = json.loads(traces.read_text())
    mismatches = [
        (i, r.first_difference) for i, r in enumerate(map(replay, results)) if not r.is_identical
    ]
    assert not mismatches, f"NETSIM_SEED={seed}: {mismatches}"
