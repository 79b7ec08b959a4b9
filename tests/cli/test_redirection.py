"""Output that the shell redirects is usable on every system."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

import netsim
from tests.cli.helpers import invoke

pytestmark = pytest.mark.slow

NETSIM = (sys.executable, "-m", "netsim")


@pytest.mark.full
def test_redirected_scenario_equals_the_written_one() -> None:
    Path("café.yml").write_text('services: {web: {image: nginx, ports: ["80:80"]}}')
    invoke("import café.yml -o swarm.yaml")

    output = subprocess.check_output([*NETSIM, "import", "café.yml"])

    assert output == Path("swarm.yaml").read_bytes()


def test_reader_may_close_the_pipe() -> None:
    pipe = subprocess.PIPE
    with subprocess.Popen([*NETSIM, "schema"], stdout=pipe, stderr=pipe) as process:
        process.stdout.close()
        assert process.stderr.read() == b""


@pytest.mark.usefixtures("simulator")
def test_result_that_powershell_saved_as_utf16_is_read() -> None:
    text = invoke("run tiny.yaml --seed 7 --format json").stdout
    Path("result.json").write_text(text, encoding="utf-16")

    assert netsim.load_result("result.json").manifest.command.seed == 7
