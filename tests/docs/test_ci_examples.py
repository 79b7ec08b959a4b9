"""Tests that the examples on the pages about CI and thresholds match the product."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator
from typing import Any

import yaml
from typer.main import get_command

from netsim.cli.main import app
from netsim.scenario import thresholds
from tests.helpers import ROOT


def read_code_blocks(page: str, language: str) -> list[str]:
    text = (ROOT / "docs" / page).read_text(encoding="utf-8")
    return re.findall(rf"^```{language}\n(.*?)^```", text, re.DOTALL | re.MULTILINE)


def iter_action_inputs() -> Iterator[dict[str, Any]]:
    """Yield the `with` section of each documented workflow step that uses the action."""
    for block in read_code_blocks("ci.md", "yaml"):
        for job in yaml.safe_load(block).get("jobs", {}).values():
            yield from (step["with"] for step in job["steps"] if "netsim" in step.get("uses", ""))


def test_threshold_examples_parse() -> None:
    (block,) = read_code_blocks("expectations.md", "yaml")

    for example in yaml.safe_load(block)["thresholds"]:
        text = example if isinstance(example, str) else f"baseline: {example['baseline']}"
        thresholds.parse_threshold(text, ["users"], ["worker-1"])


def test_threshold_grammar_names_every_metric() -> None:
    (grammar,) = read_code_blocks("expectations.md", "ebnf")

    names = set(re.findall(r'"\.?([a-z_0-9]+)\.?"', grammar)) | {"latency", "outage"}

    assert {
        *thresholds.LATENCY_STATISTICS,
        *thresholds.WORKLOAD_METRIC_NAMES,
        *thresholds.FAILOVER_METRICS,
    } <= names


def test_workflow_examples_use_existing_inputs() -> None:
    action = yaml.safe_load((ROOT / "action.yml").read_text(encoding="utf-8"))

    used = {name for inputs in iter_action_inputs() for name in inputs}

    assert "scenario" in used
    assert used <= action["inputs"].keys()


def test_job_examples_use_existing_options() -> None:
    lines = re.findall(r"- netsim (.*)", "".join(read_code_blocks("ci.md", "yaml")))
    lines += [f"run {inputs.get('arguments', '')}" for inputs in iter_action_inputs()]

    for command, *args in map(shlex.split, lines):
        options = {
            name for param in get_command(app).commands[command].params for name in param.opts
        }
        assert {arg for arg in args if arg.startswith("--")} <= options
