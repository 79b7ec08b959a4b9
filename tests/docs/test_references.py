"""The documentation names what exists in netsim, and the reference pages are complete."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from typer.main import get_command

import netsim
from netsim.cli.main import app
from netsim.scenario import thresholds
from tests.helpers import REPO_ROOT
from tools import docs_api, docs_preset_keys, docs_reference, docs_scenario
from tools.pages import PAGES, find_inline_code, read_code_blocks, read_page

OPTIONS_BY_COMMAND = {
    name: {
        option
        for param in command.params
        for option in (*param.opts, *param.secondary_opts)
        if option.startswith("--")
    }
    for name, command in get_command(app).commands.items()
}


def find_options(text: str) -> set[str]:
    return set(re.findall(r"--[a-z][a-z-]*", text))


def iter_action_inputs() -> Iterator[dict[str, Any]]:
    """Yield the `with` section of each documented workflow step that uses the action."""
    for block in (each for each in read_code_blocks("ci.md") if each.language == "yaml"):
        for job in yaml.safe_load(block.text).get("jobs", {}).values():
            yield from (step["with"] for step in job["steps"] if "netsim" in step.get("uses", ""))


@pytest.mark.slow
@pytest.mark.parametrize("page", PAGES)
def test_commands_use_current_options(page: str) -> None:
    text = read_page(page).replace("\\\n", " ")

    for command, args in re.findall(r"\bnetsim ([a-z]+) ([^`\n]*)", text):
        if command in OPTIONS_BY_COMMAND:
            assert find_options(args) <= OPTIONS_BY_COMMAND[command] | {"--help"}


def test_workflow_examples_use_existing_inputs_and_options() -> None:
    action = yaml.safe_load((REPO_ROOT / "action.yml").read_text(encoding="utf-8"))
    steps = list(iter_action_inputs())

    assert steps
    for inputs in steps:
        assert inputs.keys() <= action["inputs"].keys()
        assert find_options(inputs.get("arguments", "")) <= OPTIONS_BY_COMMAND["run"]


def test_threshold_examples_parse() -> None:
    (block,) = (each for each in read_code_blocks("thresholds.md") if each.language == "yaml")

    for example in yaml.safe_load(block.text)["thresholds"]:
        text = example if isinstance(example, str) else f"baseline: {example['baseline']}"
        thresholds.parse_threshold(text, ["users"], ["worker-1"])


def test_fault_and_operation_fragments_are_valid(tmp_path: Path) -> None:
    fragments = [
        yaml.safe_load(block.text)
        for block in read_code_blocks("failures.md")
        if block.language == "yaml"
    ]
    base = next(fragment for fragment in fragments if "nodes" in fragment)
    base["duration"] = "2m"
    base["fabric"] = {"leaf_spine": {}, "wan": {"latency": "5ms", "rate": "1Gbit"}}
    for group in base["nodes"].values():
        group["labels"] = {"rack": "a", "site": "east"}

    # The commands of the page run its whole scenarios.
    for fragment in (each for each in fragments if each.keys().isdisjoint(("netsim", "extends"))):
        (tmp_path / "scenario.yaml").write_text(yaml.safe_dump(base | fragment))
        assert not netsim.check(tmp_path / "scenario.yaml").problems


def test_api_reference_lists_every_public_name() -> None:
    names = re.findall(r"^### `netsim\.(\w+)`$", read_page("api.md"), re.MULTILINE)

    assert set(names) == set(netsim.__all__)


@pytest.mark.slow
def test_scenario_reference_is_current() -> None:
    assert read_page("scenario.md") == docs_scenario.render_page()
    assert read_page("preset-keys.md") == docs_preset_keys.render_page()


@pytest.mark.slow
def test_other_reference_pages_are_current() -> None:
    pages = docs_reference.render_pages() | {"api.md": docs_api.render_page()}

    assert [name for name, text in pages.items() if read_page(name) != text] == []


def test_scenario_guide_names_every_experimental_key() -> None:
    schema = json.loads((REPO_ROOT / "sim/netsim/data/scenario.schema.json").read_bytes())
    models = [schema, *schema["definitions"].values()]
    fields = (item for model in models for item in model.get("properties", {}).items())
    experimental = {key for key, field in fields if field.get("x-experimental")}

    assert {"replica_sets", "sessions"} <= experimental <= find_inline_code("write-a-scenario.md")
