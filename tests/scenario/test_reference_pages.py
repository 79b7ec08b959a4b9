"""The generated reference pages are current and complete, and their examples load."""

from __future__ import annotations

import re

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from tests.helpers import REPO_ROOT
from tools import docs_machines, docs_scenario, docs_software, scenario_schema

pytestmark = pytest.mark.slow

GENERATORS = {"scenario": docs_scenario, "software": docs_software, "machines": docs_machines}
EXAMPLES = [
    example
    for generator in GENERATORS.values()
    for example in re.findall(r"(?s)```yaml\n(netsim: 1.*?)```", generator.render_page())
]


@pytest.mark.parametrize("name", GENERATORS)
def test_page_matches_its_generator(name: str) -> None:
    page = (REPO_ROOT / "docs" / f"{name}.md").read_text(encoding="utf-8")

    assert page == GENERATORS[name].render_page()


@pytest.mark.parametrize("example", EXAMPLES, ids=range(len(EXAMPLES)))
def test_example_builds(example: str) -> None:
    scenario = loads(example)

    build_model(scenario)


def test_every_model_has_table() -> None:
    assert set(scenario_schema.build_schema()["definitions"]) <= set(docs_scenario.HEADING_BY_MODEL)
