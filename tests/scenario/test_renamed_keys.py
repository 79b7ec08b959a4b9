"""Old spellings load with the same meaning as the new ones and give a warning."""

from __future__ import annotations

import re
from dataclasses import replace
from pathlib import Path

import pytest

from netsim.analysis.loading import loads
from netsim.scenario import Scenario, ScenarioError
from netsim.scenario.renamed_keys import RENAMED_KEYS, rename_deprecated_keys_in_path
from netsim.scenario.thresholds import parse_threshold

OLD_TEXT = (Path(__file__).parent / "old_spellings.yaml").read_text(encoding="utf-8")
PAIRS = {pair for names in RENAMED_KEYS.values() for pair in names.items()}


@pytest.fixture(scope="module")
def new_text() -> str:
    """Return the same scenario in the new spellings, translated without the loader."""
    text = OLD_TEXT.replace("request: 2MiB", "per_request: 2MiB").replace("wait: false", "WAIT")
    for old, new in PAIRS - {("request", "per_request")}:
        text = re.sub(rf"(?<![\w-]){old}(?=[:,. ]|_s\.)", new, text)
    return text.replace("WAIT", "wait: false")


def extract_meaning(scenario: Scenario) -> list[object]:
    """Return the values of a scenario, with thresholds parsed and without their text."""
    parsed = [parse_threshold(text, scenario.load, []) for text in scenario.thresholds]
    values = [value for key, value in scenario if key != "thresholds"]
    return [*values, *(replace(threshold, text="") for threshold in parsed)]


def test_old_spellings_mean_the_same_as_new_ones(new_text: str) -> None:
    assert extract_meaning(loads(OLD_TEXT)) == extract_meaning(loads(new_text))


def test_every_old_spelling_gives_one_warning() -> None:
    warned = [(w.params["old"], w.params["new"]) for w in loads(OLD_TEXT).warnings]

    assert sorted(warned) == sorted(PAIRS)


def test_new_spellings_give_no_warning(new_text: str) -> None:
    assert loads(new_text).warnings == ()


def test_warning_has_the_line_of_the_old_key() -> None:
    first = loads(OLD_TEXT, "a.yaml").warnings[0]

    assert first.params == {"file": "a.yaml", "line": 3, "old": "replications", "new": "runs"}


def test_old_spellings_work_in_override_paths_and_values(new_text: str) -> None:
    scenario = loads(new_text, overrides={"outside.entry.check": "{every: 9s}"})

    assert scenario.to_input_data()["outside"]["load_balancer"]["healthcheck"] == {"interval": "9s"}
    assert {warning.params["old"] for warning in scenario.warnings} == {"entry", "check", "every"}


def test_override_in_new_spelling_replaces_old_key_in_file() -> None:
    assert loads(OLD_TEXT, overrides={"runs": 4}).runs == 4


def test_both_spellings_in_one_mapping_are_an_error() -> None:
    with pytest.raises(ScenarioError) as caught:
        loads(OLD_TEXT + "runs: 3\n")

    assert [(p.code, p.path, p.line) for p in caught.value.problems] == [
        ("DUPLICATE_KEY", "replications", 3)
    ]


def test_bad_value_of_old_key_keeps_its_position() -> None:
    with pytest.raises(ScenarioError) as caught:
        loads(OLD_TEXT.replace("replications: 2", "replications: x"))

    assert [(p.line, p.col) for p in caught.value.problems] == [(3, 15)]


def test_translate_key_path_translates_keys_but_not_names() -> None:
    assert rename_deprecated_keys_in_path("load.arrivals.arrivals") == "load.arrivals.rate"
    assert (
        rename_deprecated_keys_in_path("services.a.calls[1].request")
        == "services.a.calls[1].request_size"
    )
