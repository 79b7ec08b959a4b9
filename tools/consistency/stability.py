"""The check that a verdict holds still when nothing that matters changes."""

from __future__ import annotations

import json
import random
from collections.abc import Iterator

import netsim
from netsim.analysis.inputs.loading import loads
from tools.consistency import rewrites
from tools.consistency.case import Case
from tools.consistency.long_run import SEED_OFFSET
from tools.consistency.registry import Figure, Observation, consistency_check
from tools.consistency.scenarios import Keys, generate_scenario

KEEPS_WITH_SEED = Figure("another seed does not turn PASS into FAIL, or back", at_least=0.95)
KEEPS_RENUMBERED = Figure("renumbered nodes do not turn PASS into FAIL, or back", at_least=0.97)
SURVIVES_WARMUP = Figure("a PASS does not fail after a warm-up of five minutes", at_least=0.95)
ZONES_EVERY = 3
#: The seeds take these in turn.
REWRITES = {
    Figure(f"{change} does not turn PASS into FAIL, or back", at_least=0.97): rewrite
    for change, rewrite in (
        ("another order of lists and mappings", rewrites.reorder),
        ("renaming everything", rewrites.rename),
        ("splitting a service into a group of two", rewrites.split_service),
        ("a transfer in place of a wait", rewrites.transfer_instead_of_wait),
        ("another fault that silences a zone", rewrites.silence_zone),
    )
}


def generate_zoned_scenario(seed: int) -> Keys:
    """Return a generated scenario. Some have six workers in zones, and must survive losing one."""
    scenario = generate_scenario(seed) | {"seed": seed}
    if seed % ZONES_EVERY == 0:
        scenario["nodes"]["worker"] |= rewrites.ZONED_WORKERS
        limit = random.Random(seed).choice([100, 300])
        scenario.setdefault("thresholds", []).append(
            f"failure_matrix.zone.failed_requests < {limit}"
        )
    return scenario


def _judge(scenario: Keys, seed: int) -> str:
    return netsim.run(loads(json.dumps(scenario)), seed=seed, effort="verdict").status


@consistency_check("stability", takes_any_scenario=True)
def check_stability(case: Case) -> Iterator[Observation]:
    """Ask again with another seed, with renumbered nodes, after a long warm-up, and rewritten."""
    scenario = case.draw_scenario(generate_zoned_scenario)
    yield from _compare_forms(case, scenario)
    status = _judge(scenario, case.seed)
    if status == "inconclusive":
        return
    opposite = "fail" if status == "pass" else "pass"
    other_seed = case.seed + SEED_OFFSET
    other = _judge(scenario, other_seed)
    yield KEEPS_WITH_SEED.observe(other != opposite, f"{status}, but {other} with {other_seed}")
    renumbered = rewrites.renumber_nodes(scenario, random.Random(case.seed))
    case.write("renumbered.yaml", renumbered)
    other = _judge(renumbered, case.seed)
    detail = f"{status}, but {other} with {renumbered['nodes']}"
    yield KEEPS_RENUMBERED.observe(other != opposite, detail)
    if status == "pass":
        other = _judge(scenario | {"warmup": "5m"}, case.seed)
        yield SURVIVES_WARMUP.observe(other != "fail", other)


def _compare_forms(case: Case, scenario: Keys) -> Iterator[Observation]:
    """Judge two forms of a generated scenario. The rewrites know no others."""
    if scenario.get("name") != f"generated-{case.seed}":
        return
    figure, rewrite = list(REWRITES.items())[case.seed % len(REWRITES)]
    pair = rewrite(scenario, random.Random(case.seed))
    if pair is None:
        return
    statuses = []
    for name, form in zip(("first", "second"), pair, strict=True):
        case.write(f"{name}-form.yaml", form)
        statuses.append(_judge(form, case.seed))
    if statuses != ["inconclusive"] * 2:
        yield figure.observe(set(statuses) != {"pass", "fail"}, " and ".join(statuses))
