"""Importing and calling netsim leaves the host process as it was."""

from __future__ import annotations

import json
import os
import subprocess
import sys

import pytest

from tests.helpers import REPO_ROOT

pytestmark = pytest.mark.slow

PROGRAM = """
import gc, json, os, signal

def capture_state():
    return {
        "gc_enabled": gc.isenabled(),
        "gc_thresholds": gc.get_threshold(),
        "sentinel_is_frozen": not any(item is frozen for item in gc.get_objects()),
        "environ": dict(os.environ),
        "handlers": [repr(signal.getsignal(number)) for number in signal.valid_signals()],
        "blocked_signals": sorted(signal.pthread_sigmask(signal.SIG_BLOCK, [])),
    }

frozen = []
gc.set_threshold(701, 11, 12)
gc.freeze()
frozen_count = gc.get_freeze_count()
signal.signal(signal.SIGINT, lambda *_: None)
before = capture_state()

import netsim

scenario = netsim.load("scenarios/networks/single-host-bridge.yaml")
scenario = scenario.model_copy(update={"duration": 10**11, "warmup": 0})
netsim.run(scenario, runs=2, effort="quick")

import scipy.special

newly_frozen = gc.get_freeze_count() - frozen_count
print(json.dumps([before, capture_state(), newly_frozen, dir(scipy.special)]))
"""


def run_python(code: str) -> str:
    environment = {name: value for name, value in os.environ.items() if "OPENBLAS" not in name}
    return subprocess.check_output(
        [sys.executable, "-c", code], text=True, cwd=REPO_ROOT, env=environment
    )


@pytest.mark.full
def test_import_and_run_change_no_global_state() -> None:
    before, after, newly_frozen, special_names = json.loads(run_python(PROGRAM))
    assert after == before
    assert newly_frozen <= 0
    assert special_names == run_python("import scipy.special as s; print(*dir(s))").split()
