"""Completion of commands and options in a real bash."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.helpers import INSTALLED


@pytest.fixture
def shell(tmp_path: Path) -> dict[str, str]:
    """An environment with a command ``netsim`` and a home of its own."""
    command = tmp_path / "bin" / "netsim"
    command.parent.mkdir()
    command.write_text(f'#!/bin/sh\nexec "{sys.executable}" -m netsim "$@"\n')
    command.chmod(0o755)
    path = os.pathsep.join([INSTALLED, os.environ.get("PYTHONPATH", "")]).rstrip(os.pathsep)
    return {
        **os.environ,
        "HOME": str(tmp_path),
        "PATH": f"{command.parent}:{os.environ['PATH']}",
        "PYTHONPATH": path,
    }


def bash(script: str, env: dict[str, str]) -> str:
    done = subprocess.run(
        ["bash", "--norc", "-ec", script], env=env, capture_output=True, text=True, timeout=120
    )
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_bash_completes_commands_and_options(shell: dict[str, str]) -> None:
    script = """
eval "$(netsim --show-completion bash)"
tab() { COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _netsim_completion netsim; echo "${COMPREPLY[*]}"; }
tab netsim s
tab netsim run f.yaml --lo
"""
    assert [set(line.split()) for line in bash(script, shell).splitlines()] == [
        {"sweep", "schema"},
        {"--load"},
    ]


def test_it_installs_itself(shell: dict[str, str]) -> None:
    script = "netsim --install-completion bash; source ~/.bashrc; complete -p netsim"
    assert (
        bash(script, shell).splitlines()[-1] == "complete -o default -F _netsim_completion netsim"
    )
