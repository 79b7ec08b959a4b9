"""Edits of the texts of stack files."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

from netsim.importers.stack.edits import StackEditor
from tests.importers.stack.helpers import read_stack


def open_editor(folder: Path, text: str) -> StackEditor:
    """Return an editor for a stack that has one file with this text."""
    file = (folder / "stack.yml").resolve()
    file.write_text(text)
    return StackEditor(read_stack([str(file)], {}), {str(file): text})


@pytest.mark.parametrize("item", ["{}", '"{}"', "{}=", '"{}="', "'{}=false'"])
def test_listed_label_is_set_whether_or_not_it_has_a_value(tmp_path: Path, item: str) -> None:
    label = "traefik.swarm.lbswarm"
    web = f"{{image: nginx, deploy: {{labels: [{item.format(label)}]}}}}"
    editor = open_editor(tmp_path, f"services: {{web: {web}}}\n")

    editor.set_label("web", label, "true")

    (text,) = editor.texts.values()
    assert yaml.safe_load(text)["services"]["web"]["deploy"]["labels"] == [f"{label}=true"]


@pytest.mark.parametrize(
    ("declared", "key", "expected"),
    [
        ("3.3", "interval", "3.8"),
        ("3.9", "interval", "3.9"),
        ("3.10", "interval", "3.10"),
        ("3", "interval", "3"),
        ("3.9", "start_interval", "3.12"),
        ("3.13", "start_interval", "3.13"),
    ],
)
def test_version_is_never_lowered(tmp_path: Path, declared: str, key: str, expected: str) -> None:
    services = f"{{web: {{image: nginx, healthcheck: {{{key}: 1s}}}}}}"
    editor = open_editor(tmp_path, f'version: "{declared}"\nservices: {services}\n')

    editor.raise_version()

    (text,) = editor.texts.values()
    assert yaml.safe_load(text)["version"] == expected
