"""Compares the shell reader with `sh` itself, which runs stand-ins for the servers."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from pathlib import Path
from typing import NamedTuple

import pytest

from netsim.importers.stack.programs import identify_service, read_service_options
from netsim.scenario.programs import OPTION_VALUE_UNKNOWN
from tests.importers.repository.helpers import read_repository
from tests.importers.repository.start_scripts import (
    ENVIRONMENT,
    SERVERS,
    TOOLS,
    generate_start_script,
)

pytestmark = pytest.mark.skipif(os.name != "posix" or not shutil.which("sh"), reason="needs sh")

DOCKERFILE = 'FROM debian\nWORKDIR /app\nCOPY . .\nCMD ["./start.sh"]'
SCRIPTS_PER_CASE = 25


class Server(NamedTuple):
    program: str
    workers: str | None


@pytest.fixture(scope="module")
def stand_ins(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a directory of programs. Each server records its command line and exits."""
    folder = tmp_path_factory.mktemp("bin")
    for name in (*SERVERS, *TOOLS):
        body = f'echo {name} "$@" >>"$RECORD"' if name in SERVERS else ":"
        (folder / name).write_text(f"#!/bin/sh\n{body}\n")
        (folder / name).chmod(0o755)
    return folder


def run_with_sh(script: str, stand_ins: Path, folder: Path) -> Server:
    folder.mkdir(parents=True)
    (folder / "start.sh").write_text(script)
    record = folder / "record"
    variables = ENVIRONMENT | {"PATH": f"{stand_ins}:{os.defpath}", "RECORD": str(record)}
    subprocess.run(["sh", "start.sh"], cwd=folder, env=variables, capture_output=True, check=True)
    (command,) = record.read_text().splitlines()
    return Server(command.split()[0], re.findall(r"--workers[ =](\d+)", command)[-1])


def read_with_netsim(script: str, folder: Path) -> tuple[Server, bool]:
    """Return the server that netsim finds, and whether it says that it is in doubt."""
    files = {"Dockerfile": DOCKERFILE, "start.sh": script}
    stack = read_repository(folder, files, build=".", environment=ENVIRONMENT)
    service = stack.services["web"]
    workers = read_service_options(service).values.get("workers")
    server = Server(identify_service(service).name, workers and str(workers))
    has_note = stack.repository.notes or service.process.others or workers == OPTION_VALUE_UNKNOWN
    return server, bool(has_note)


@pytest.mark.full
@pytest.mark.parametrize("first_seed", range(0, 300, SCRIPTS_PER_CASE))
def test_generated_script_is_read_correctly_or_gets_a_note(
    first_seed: int, stand_ins: Path, tmp_path: Path
) -> None:
    notes = 0
    for seed in range(first_seed, first_seed + SCRIPTS_PER_CASE):
        script = generate_start_script(seed)
        real = run_with_sh(script, stand_ins, tmp_path / f"run-{seed}")

        read, has_note = read_with_netsim(script, tmp_path / f"read-{seed}")

        assert read == real or has_note, script
        notes += has_note
    # About half of the scripts depend on files or on the output of commands. A note for every
    # script must not pass.
    assert notes < 0.9 * SCRIPTS_PER_CASE


@pytest.mark.sample(every=2)
@pytest.mark.parametrize(
    "script",
    [
        "env | grep ^R | sort\nexec gunicorn app --workers 8 2>&1",
        'env | grep ^R | sort\nW=8\nmkdir cache || true\nexec gunicorn app --workers "$W"',
        "exec gunicorn app 2>&1 --workers 8",
        "cat >file <<END && exec gunicorn app --workers 8\ntext\nEND",
        "W=1\nunset W\nexec gunicorn app --workers ${W:-8}",
        "W=8\nf() { local W=1; }\nf\nexec gunicorn app --workers $W",
    ],
)
def test_script_is_read_as_sh_runs_it(script: str, stand_ins: Path, tmp_path: Path) -> None:
    real = run_with_sh(script, stand_ins, tmp_path / "run")

    assert read_with_netsim(script, tmp_path / "read") == (real, False)
