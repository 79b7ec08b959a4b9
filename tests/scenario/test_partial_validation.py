"""Unknown names are reported together with invalid values, but never because of them."""

from __future__ import annotations

import random

import pytest
import yaml

from netsim.analysis.inputs.loading import loads
from netsim.scenario import ScenarioError
from netsim.scenario.validation.partial import UNKNOWN_NAME_ERROR_CODES
from tests.scenario.helpers import (
    SHIPPED_SCENARIOS,
    collect_codes_and_paths,
    copy_with_value,
    iter_scalars,
)


@pytest.mark.full
def test_one_invalid_value_does_not_make_valid_names_unknown() -> None:
    rng = random.Random(1)
    rejected_count = 0
    for file in SHIPPED_SCENARIOS:
        data = yaml.safe_load(file.read_text(encoding="utf-8"))
        for path in rng.sample(sorted(dict(iter_scalars(data)), key=str), 5):
            try:
                loads(yaml.safe_dump(copy_with_value(data, path, {"broken": [1]})), str(file))
            except ScenarioError as error:
                rejected_count += 1
                codes = [problem.code for problem in error.problems]
                assert len(codes) == 1 or UNKNOWN_NAME_ERROR_CODES.isdisjoint(codes), (file, path)
    assert rejected_count > 4 * len(SHIPPED_SCENARIOS)


@pytest.mark.parametrize("invalid_work", ["cpu: fast", "cpus: 1", "workers: -1"])
def test_unknown_name_is_reported_together_with_invalid_value(invalid_work: str) -> None:
    text = f"""netsim: 1
nodes: {{m: {{role: manager}}}}
services: {{web: {{work: {{{invalid_work}}}, calls: [{{to: dbb}}]}}, db: {{}}}}
"""

    assert collect_codes_and_paths(text)[1:] == [("UNKNOWN_SERVICE", "services.web.calls[0].to")]


def test_invalid_top_level_value_stops_name_checks() -> None:
    text = "netsim: 1\nnodes: {m: {}}\nseed: -1\nthresholds: ['nodes.x.cpu < 50%']\n"

    assert collect_codes_and_paths(text) == [("OUT_OF_RANGE", "seed")]
