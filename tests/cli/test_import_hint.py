"""The command that `netsim import` suggests works wherever the scenario was written."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.scenario.file_scope import ALLOWED_FOLDERS_VARIABLE
from tests.cli.helpers import invoke

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("folder", ["shop", "elsewhere"])
def test_suggested_command_can_read_the_stack(folder: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(ALLOWED_FOLDERS_VARIABLE, "")
    for name in ("shop", "elsewhere"):
        Path(name).mkdir()
    Path("shop/stack.yml").write_text("services: {web: {image: nginx, ports: ['80:80']}}")
    monkeypatch.chdir(folder)  # Files below the working directory need no option.

    lines = invoke("import ../shop/stack.yml -o swarm.yaml").stdout.splitlines()

    (command,) = (x.removeprefix("  netsim") for x in lines if x.startswith("  netsim "))
    assert ("--allow-read" in command) == (folder == "elsewhere")
    assert invoke(command.replace(" run ", " check ")).exit_code == 0
