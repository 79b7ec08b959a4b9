"""A damaged scenario either loads or is rejected with problems. It never crashes the loader."""

from __future__ import annotations

import random

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.scenario import ScenarioError
from tests.scenario.helpers import (
    SHIPPED_SCENARIOS,
)

pytestmark = pytest.mark.slow

FRAGMENTS = [
    *("-1", "0", ".nan", "-.inf", "1e999", "9" * 40, "''", "{}", "[]", "null", "true", "5s"),
    *("10Gbit", "64KiB", "1000/s", "%", "&a", "*a", "<<", "!!int", "? ", ": ", "- "),
    *("\t", "\n", "\u2028", "\ud7ff", "\x00", "'", '"', "outside", "web:8080"),
    *("{exponential: {mean: 1ms}}", "{a: {b: {c: d}}}", "[[0s, 1/s]]", "#", "|", ">", "@"),
]


def mutate(text: str, rng: random.Random) -> str:
    """Apply up to four random edits to characters, tokens, lines or indentation."""
    for _ in range(rng.randint(1, 4)):
        lines = text.split("\n")
        kind = rng.randrange(7)
        row = rng.randrange(len(lines))
        if kind == 0 and text:
            at = rng.randrange(len(text))
            text = text[:at] + chr(rng.randrange(1, 0x300)) + text[at + rng.randint(0, 2) :]
        elif kind == 1:
            tokens = lines[row].split(" ")
            tokens[rng.randrange(len(tokens))] = rng.choice(FRAGMENTS)
            lines[row] = " ".join(tokens)
            text = "\n".join(lines)
        elif kind == 2:
            del lines[row]
            text = "\n".join(lines)
        elif kind == 3:
            lines.insert(rng.randrange(len(lines)), lines[row])
            text = "\n".join(lines)
        elif kind == 4:
            lines[row] = " " * rng.randint(0, 6) + lines[row].lstrip()
            text = "\n".join(lines)
        elif kind == 5 and text:
            at = rng.randrange(len(text))
            text = text[:at] + rng.choice(FRAGMENTS) + text[at:]
        else:
            head, colon, _ = lines[row].partition(": ")
            lines[row] = head + colon + rng.choice(FRAGMENTS)
            text = "\n".join(lines)
    return text


@pytest.mark.full
def test_mutated_scenario_loads_or_reports_problems() -> None:
    count = 10_000
    rng = random.Random(2)
    texts = [path.read_text(encoding="utf-8") for path in SHIPPED_SCENARIOS]
    loaded_count = 0
    for _ in range(count):
        text = mutate(rng.choice(texts), rng)
        try:
            loads(text)
            loaded_count += 1
        except ScenarioError as error:
            assert error.problems
            for problem in error.problems:
                assert problem.code
                assert problem.message
                assert "\n" not in problem.text().replace("\n  help: ", "")
    assert 0 < loaded_count < count
