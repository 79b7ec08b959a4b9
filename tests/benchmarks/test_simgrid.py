"""The flow engine beside SimGrid on the same transfers: they end at the same times, and are solved faster.

The ratio grows with the size: SimGrid's work for a change grows with the transfers that are under way. The full size,
1,000 hosts and 50,000 transfers, takes SimGrid minutes: ``python benchmarks/run.py --only "transfers by max-min, 1,"``.
"""

from __future__ import annotations

import importlib
import json
import subprocess
from pathlib import Path

import numpy as np
import pytest

BENCHMARKS = Path(__file__).parents[2] / "benchmarks"
HOSTS, TRANSFERS = 300, 15000
#: The ratio was 22 to 50 when this was written; a machine that others use may take half of it.
FASTER = 10


@pytest.mark.slow
def test_the_same_ends_as_simgrid_and_faster(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.syspath_prepend(str(BENCHMARKS))
    run = importlib.import_module("run")  # noqa: TID251
    command = run.peer(str(tmp_path), "simgrid", f"{HOSTS} {TRANSFERS}", {})
    if command is None:
        pytest.skip("SimGrid (Debian's libsimgrid-dev) or a C++ compiler is not installed here")
    walls = []
    for what in (command, run.ours(str(tmp_path), f"fluid:{HOSTS}:{TRANSFERS} flow")):
        done = subprocess.run(what, capture_output=True, text=True, check=True)
        walls.append(json.loads(done.stdout)["wall_s"])
    theirs = np.loadtxt(run.ends(str(tmp_path), f"SimGrid-{HOSTS}"))
    assert len(theirs) == TRANSFERS
    assert np.all(theirs > 0)
    assert run.apart(str(tmp_path))[str(HOSTS)] < 1e-6
    assert walls[0] > FASTER * walls[1], walls
