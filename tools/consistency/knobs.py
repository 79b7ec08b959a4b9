"""The check that the numbers which only save time cannot change a verdict.

Each seed draws other values for them, as FoundationDB's simulation does for its knobs (Zhou et al.,
SIGMOD 2021, section 4). Less work may leave a verdict undecided, but must not reverse it.
"""

from __future__ import annotations

import json
import random
from collections.abc import Iterator
from unittest.mock import patch

from netsim.analysis.experiment.allowances import load_allowances
from netsim.analysis.inputs.loading import loads
from netsim.analysis.run import run
from tools.consistency.case import Case
from tools.consistency.mixed_swarms import generate_mixed_swarm
from tools.consistency.registry import Figure, Observation, consistency_check
from tools.consistency.scenarios import Keys

KEEPS_VERDICT = Figure("other values for the knobs do not turn FAIL into PASS, or back")
#: A knob gets between this fraction of its value and twice that value.
MIN_FACTOR = 1 / 64


def _generate_swarm_with_limit(seed: int) -> Keys:
    rng = random.Random(seed)
    kind = rng.choice(["node", "update", "*"])
    limit = f"failure_matrix.{kind}.errors_for < {rng.choice([10, 30, 90])}s"
    return generate_mixed_swarm(seed) | {"thresholds": [limit]}


def _draw_knobs(seed: int) -> Keys:
    rng = random.Random(seed)
    knobs = {}
    for name, usual in vars(load_allowances()).items():
        value = usual * 2 * (MIN_FACTOR / 2) ** rng.random()
        knobs[name] = max(1, round(value)) if name.endswith("_tasks") else value
    return {"knobs": knobs}


@consistency_check("knobs")
def check_knobs(case: Case) -> Iterator[Observation]:
    """Judge a scenario twice. Every second one has a threshold on the failure matrix."""
    if case.seed % 2:
        case.draw_scenario(_generate_swarm_with_limit)
    scenario = loads(json.dumps(case.document))
    knobs = case.draw(_draw_knobs)["knobs"]
    usual = run(scenario, effort="verdict").status
    with patch.dict(vars(load_allowances()), knobs):
        other = run(scenario, effort="verdict").status
    yield KEEPS_VERDICT.observe({usual, other} != {"pass", "fail"}, f"{usual}, then {other}")
