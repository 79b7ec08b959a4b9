"""Rules for single settings of a stack file, each on both sides of its boundary."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from tests.importers.stack.helpers import list_refusals, read_stack, write_services


@pytest.mark.parametrize(("command", "refusals"), [("echo 'a b'", 0), ("echo 'a b", 1)])
def test_command_with_an_open_quote_is_refused(tmp_path: Path, command: str, refusals: int) -> None:
    file = write_services(tmp_path, f'web: {{image: a, command: "{command}"}}')

    assert len(list_refusals(read_stack([str(file)], {}))) == refusals


@pytest.mark.parametrize(
    ("constraint", "code"),
    [
        ("node.labels.db == true", "pinned-data"),
        ("node.labels.db != true", "local-data"),
        ("node.role == worker", "local-data"),
    ],
)
def test_only_a_required_label_keeps_a_database_with_its_volume(
    tmp_path: Path, constraint: str, code: str
) -> None:
    deploy = f"deploy: {{placement: {{constraints: [{constraint}]}}}}"
    db = f"db: {{image: 'postgres:16', volumes: ['data:/var/lib/postgresql/data'], {deploy}}}"
    file = write_services(tmp_path, db, rest="volumes: {data: {}}")

    codes = {each.code for each in netsim.import_stack(file).findings}

    assert codes & {"pinned-data", "local-data"} == {code}
