"""Tests of writing recommendations as an override file for `docker stack deploy`."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.cli.main import main
from netsim.importers.stack.loader import read_stack
from netsim.importers.stack.override import override_of
from tests.importers.stack.helpers import dump_service, list_refusals

STACK = """\
version: "3.8"
services:
  web: {image: a, deploy: {replicas: 2, resources: {limits: {cpus: "0.2"}}}}
"""


def test_what_a_stack_can_say_is_written_and_the_rest_is_told(tmp_path: Path) -> None:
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
    found = override_of(stack, advice)
    assert found.left == ("8 cores on each node",)
    assert "# Simulated: Scale web to 5 replicas" in found.text
    (tmp_path / "more.yml").write_text(found.text)
    both = read_stack([str(tmp_path / "stack.yml"), str(tmp_path / "more.yml")], {})
    assert list_refusals(both) == []
    web = dump_service(both.services["web"])
    assert (web["replicas"], web["limits"]) == (5, {"cpus": "0.4", "memory": str(2**30)})
    assert override_of(stack, advice[2:]).text == ""


def test_the_option_needs_a_stack(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "own.yaml"
    path.write_text("netsim: 1\nduration: 1s\nwarmup: 0s\nruns: 1\nnodes: {a: {role: manager}}\n")
    assert (
        main(
            [
                "run",
                str(path),
                "--override",
                str(tmp_path / "more.yml"),
                "--engine",
                "reference",
                "--quiet",
            ]
        )
        == 2
    )
    assert "stack file" in capsys.readouterr().err
