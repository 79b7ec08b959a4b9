"""The claim that a verdict holds still when nothing that matters changes."""

from __future__ import annotations

import json
import random
import re
from collections.abc import Iterator

import netsim
from netsim.analysis.loading import loads
from tools.consistency.case import Case
from tools.consistency.claims import Figure, Observation, claim
from tools.consistency.long_run import SEED_OFFSET
from tools.consistency.scenarios import Keys, generate_scenario

KEEPS_WITH_SEED = Figure("another seed does not turn PASS into FAIL, or back", at_least=0.95)
KEEPS_RENUMBERED = Figure("renumbered nodes do not turn PASS into FAIL, or back", at_least=0.95)
SURVIVES_WARMUP = Figure("a PASS does not fail after a warm-up of five minutes", at_least=0.95)
ZONES_EVERY = 3
EVENT_SECTIONS = ("faults", "operations")


def generate_zoned_scenario(seed: int) -> Keys:
    """Return a generated scenario. Some have six workers in zones, and must survive losing one."""
    scenario = generate_scenario(seed) | {"seed": seed}
    if seed % ZONES_EVERY == 0:
        scenario["nodes"]["worker"] |= {"count": 6, "labels": {"zone": ["a", "b", "c"]}}
        limit = random.Random(seed).choice([100, 300])
        scenario.setdefault("thresholds", []).append(
            f"failure_matrix.zone.failed_requests < {limit}"
        )
    return scenario


def renumber_nodes(scenario: Keys, rng: random.Random) -> Keys:
    """Return the same swarm with its nodes shuffled, and its groups split and reordered.

    Each node keeps its labels and its events. A group that an event names stays whole.
    """
    events = json.dumps({key: scenario[key] for key in EVENT_SECTIONS if key in scenario})
    groups = {}
    new_names = {}
    for name, spec in scenario["nodes"].items():
        count = spec.get("count", 1)
        order = rng.sample(range(count), count)
        cut = count if f'"{name}"' in events else rng.randint(1, count)
        for part, members in ((name, order[:cut]), (f"other-{name}", order[cut:])):
            if members:
                groups[part] = _select_nodes(spec, members)
            for new, old in enumerate(members):
                new_names[f"{name}-{old + 1}"] = f"{part}-{new + 1}"
    events = re.sub(r"[\w-]+", lambda word: new_names.get(word[0], word[0]), events)
    shuffled = dict(rng.sample(list(groups.items()), len(groups)))
    return scenario | {"nodes": shuffled} | json.loads(events)


def _select_nodes(group: Keys, members: list[int]) -> Keys:
    """Return a group of these nodes, in this order. A list of labels goes round-robin."""
    labels = {}
    for key, values in group.get("labels", {}).items():
        is_list = isinstance(values, list)
        labels[key] = [values[each % len(values)] for each in members] if is_list else values
    return group | {"count": len(members), "labels": labels}


def _judge(scenario: Keys, seed: int) -> str:
    return netsim.run(loads(json.dumps(scenario)), seed=seed, effort="verdict").status


@claim("stability", takes_any_scenario=True)
def check_stability(case: Case) -> Iterator[Observation]:
    """Ask again with another seed, with renumbered nodes, and after a long warm-up."""
    scenario = case.draw_scenario(generate_zoned_scenario)
    status = _judge(scenario, case.seed)
    if status == "inconclusive":
        return
    opposite = "fail" if status == "pass" else "pass"
    other_seed = case.seed + SEED_OFFSET
    other = _judge(scenario, other_seed)
    yield KEEPS_WITH_SEED.observe(other != opposite, f"{status}, but {other} with {other_seed}")
    renumbered = renumber_nodes(scenario, random.Random(case.seed))
    case.write("renumbered.yaml", renumbered)
    other = _judge(renumbered, case.seed)
    detail = f"{status}, but {other} with {renumbered['nodes']}"
    yield KEEPS_RENUMBERED.observe(other != opposite, detail)
    if status == "pass":
        other = _judge(scenario | {"warmup": "5m"}, case.seed)
        yield SURVIVES_WARMUP.observe(other != "fail", other)
