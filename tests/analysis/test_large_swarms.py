"""The generator of large swarms keeps up with the scenario language."""

from __future__ import annotations

import json
from collections import defaultdict
from functools import cache

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.scenario.schema.types import SchemaModel
from tools.consistency.large_swarms import generate_swarm, load_settings

pytestmark = pytest.mark.slow
SEEDS = range(25)


@cache
def list_unused_keys() -> dict[str, set[str]]:
    """Return the keys of each section that none of some small swarms sets."""
    used = defaultdict(set)

    def visit(value: object) -> None:
        if isinstance(value, SchemaModel):
            used[type(value)] |= value.model_fields_set
            visit([getattr(value, name) for name in value.model_fields_set])
        elif isinstance(value, dict | tuple | list):
            for each in value.values() if isinstance(value, dict) else value:
                visit(each)

    for seed in SEEDS:
        scenario = loads(json.dumps(generate_swarm(seed, 60)))
        visit([scenario, scenario.workloads])
    return {kind.__name__: kind.model_fields.keys() - keys for kind, keys in used.items()}


def test_every_feature_is_drawn_or_left_out_for_a_reason() -> None:
    left_out = load_settings()["left_out"]
    unused = list_unused_keys()

    forgotten = {name: unused[name] - set(" ".join(left_out[name]).split()) for name in left_out}

    assert {name: keys for name, keys in forgotten.items() if keys} == {}


@pytest.mark.parametrize("seed", range(5))
def test_size_changes_the_tasks_but_not_the_features(seed: int) -> None:
    small, large = (generate_swarm(seed, tasks) for tasks in (200, 800))

    assert small.keys() == large.keys()
    assert 800 <= len(build_model(loads(json.dumps(large))).tasks) <= 900
