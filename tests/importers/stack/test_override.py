"""Tests of writing recommendations as an override file for `docker stack deploy`."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.cli.main import main
from netsim.importers.stack.override import build_override_file
from tests.importers.stack.helpers import dump_service, list_refusals, read_stack

STACK = """\
version: "3.8"
services:
  web: {image: a, deploy: {replicas: 2, resources: {limits: {cpus: "0.2"}}}}
"""


def test_override_file_applies_service_changes_and_lists_the_rest(tmp_path: Path) -> None:
    (tmp_path / "stack.yml").write_text(STACK)
    stack = read_stack([str(tmp_path / "stack.yml")], {})
    advice = [
        {"set": {"services.web.replicas": "5"}, "text": "Scale web to 5 replicas"},
        {
            "set": {
                "services.web.resources.limits.cpus": "0.4",
                "services.web.resources.limits.memory": "1GiB",
            },
            "text": "Raise the limits of web",
        },
        {"set": {"nodes.node.cores": "8"}, "text": "8 cores on each node"},
    ]
    actual = build_override_file(stack, advice)
    assert actual.omitted_recommendations == ("8 cores on each node",)
    assert "# Simulated: Scale web to 5 replicas" in actual.text
    (tmp_path / "more.yml").write_text(actual.text)
    both = read_stack([str(tmp_path / "stack.yml"), str(tmp_path / "more.yml")], {})
    assert list_refusals(both) == []
    web = dump_service(both.services["web"])
    assert (web["replicas"], web["limits"]) == (5, {"cpus": "0.4", "memory": str(2**30)})
    assert build_override_file(stack, advice[2:]).text == ""


def test_override_option_requires_a_stack_file(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = tmp_path / "own.yaml"
    path.write_text("netsim: 1\nduration: 1s\nwarmup: 0s\nruns: 1\nnodes: {a: {role: manager}}\n")
    assert (
        main(
            [
                "run",
                str(path),
                "--write-override",
                str(tmp_path / "more.yml"),
                "--engine",
                "reference",
                "--quiet",
            ]
        )
        == 2
    )
    assert "stack file" in capsys.readouterr().err
