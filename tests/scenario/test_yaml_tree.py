"""libyaml and the pure-Python parser give the same tree and the same problems."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import pytest
import yaml
from hypothesis import given, settings
from hypothesis import strategies as st

from netsim.scenario import Problem, ScenarioError
from netsim.scenario.yaml_tree import parse_without_libyaml, parse_yaml
from tests.scenario.helpers import (
    CORPUS,
    SHIPPED_SCENARIOS,
)

#: Fragments of YAML. Most of their combinations are invalid. Only libyaml keeps a tab in a value.
FRAGMENTS = (
    *"a{}[]:\n'\" \\%@é\u2028\x85~`",
    *("b: ", "- ", ", ", "\n  ", "\n    ", "#c", "&x ", "*x", "!t ", "|\n", "> ", "8080:80"),
    *("? ", "---\n", "...\n", "<<: ", "0x1"),
)
#: An empty value has no characters, and the parsers put it at different ends of the gap.
EMPTY_VALUE_POSITION = re.compile(r"line=\d+, col=\d+, (?=value=[^(]*?text='')")


def describe_outcome(parse: Any, text: str) -> tuple[str, list[Problem]]:
    """Return the tree or the fatal problems as text, since NaN != NaN, and the other problems."""
    problems: list[Problem] = []
    try:
        tree = repr(parse(text, "f", problems))
        return EMPTY_VALUE_POSITION.sub("", tree), problems
    except ScenarioError as error:
        return repr(error.problems), problems


def test_libyaml_is_installed_so_that_parsers_differ() -> None:
    assert hasattr(yaml, "CSafeLoader")


@pytest.mark.slow
@pytest.mark.parametrize(
    "path", [*SHIPPED_SCENARIOS, *sorted(CORPUS.glob("*.yaml"))], ids=lambda path: path.stem
)
def test_parsers_agree_on_files(path: Path) -> None:
    text = path.read_bytes().decode("utf-8", "replace")

    assert describe_outcome(parse_yaml, text) == describe_outcome(parse_without_libyaml, text)


@settings(max_examples=1000, deadline=None)
@given(st.lists(st.sampled_from(FRAGMENTS), max_size=14).map("".join))
@pytest.mark.slow
def test_parsers_agree_on_random_text(text: str) -> None:
    assert describe_outcome(parse_yaml, text) == describe_outcome(parse_without_libyaml, text)
