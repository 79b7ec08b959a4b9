"""Killed at any moment: nobody stays, no file is half there, and what is begun again ends as if nothing had been.

``NETSIM_KILLS`` says how many kills there are of each command, half of them by -9 and half by TERM.
"""

from __future__ import annotations

import csv
import hashlib
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from xml.etree import ElementTree

import pytest
import yaml

from netsim.core.jit.compiled import CODE_CACHE_DIR
from tests.helpers import INSTALLED

pytestmark = pytest.mark.slow
KILLS = int(os.environ.get("NETSIM_KILLS", "2"))
SCENARIO = """netsim: 1
duration: 2s
warmup: 200ms
runs: 4
nodes: {m: {role: manager, cores: 2}}
services: {s: {ports: ["80:80"], work: {cpu: {exponential: {mean: 1ms}}}}}
load: {users: {from: outside, to: "s:80", rate: 200/s}}
thresholds: [users.latency.p99 < 200ms]
"""
SWEEP = "sweep: {scenario: s.yaml, vary: {services.s.replicas: [1, 2, 3], load.users.rate: [100/s, 200/s, 300/s, 400/s]}}"
STACK = "services: {web: {image: nginx, ports: ['80:80']}, db: {image: postgres, environment: {A: 'web:80'}}}\n"


class Command:
    """A command on a folder of its own; ``cache``: where it keeps what it makes."""

    def __init__(self, folder: Path, words: list[str], compiled: bool) -> None:
        self.folder, self.words, self.out = folder, words, folder / "out"
        self.cache, self.told = folder / "cache", folder / "told"
        self.out.mkdir(parents=True)
        for name, text in {"s.yaml": SCENARIO, "sweep.yaml": SWEEP, "stack.yml": STACK}.items():
            (folder / name).write_text(text)
        assert CODE_CACHE_DIR is not None
        code = self.cache / "netsim" / Path(CODE_CACHE_DIR).name
        code.parent.mkdir(parents=True)
        if compiled:
            code.symlink_to(CODE_CACHE_DIR)
        else:  # a third of it is to be made: by the first digit of what a file is named by
            code.mkdir(mode=0o700)
            for file in Path(CODE_CACHE_DIR).iterdir():
                if file.name.rpartition("-")[2][:1] > "5":
                    shutil.copy(file, code)

    def start(self) -> subprocess.Popen[bytes]:
        environment = os.environ | {"PYTHONPATH": INSTALLED, "NETSIM_CACHE_DIR": str(self.cache)}
        with self.told.open("wb") as told:
            return subprocess.Popen(
                [sys.executable, "-m", "netsim", *self.words],
                cwd=self.folder,
                env=environment,
                stdout=told,
                stderr=told,
                start_new_session=True,
            )

    def files(self) -> dict[str, bytes]:
        """What is there under a name of its own."""
        found = (
            path
            for path in self.folder.rglob("*")
            if path.is_file() and not path.name.startswith(".")
        )
        return {str(path.relative_to(self.folder)): path.read_bytes() for path in found}


def session(number: int) -> Iterator[int]:
    """Processes of a session that are not over."""
    for folder in Path("/proc").glob("[0-9]*"):
        try:
            state, _, _, own = folder.joinpath("stat").read_text().rpartition(")")[2].split()[:4]
        except OSError:
            continue
        if int(own) == number and state != "Z":
            yield int(folder.name)


def check(name: str, content: bytes) -> None:
    """Raises where a file is not whole."""
    parent, kind = Path(name).parent.name, Path(name).suffix
    if kind == ".json":
        json.loads(content)
    elif kind == ".csv":
        rows = list(csv.reader(content.decode().splitlines()))
        assert content.endswith(b"\n")
        assert len({len(row) for row in rows}) == 1
    elif kind == ".html":
        assert content.rstrip().endswith(b"</html>")
    elif kind in (".xml", ".svg"):
        ElementTree.fromstring(content)
    elif kind in (".yaml", ".yml"):
        assert yaml.safe_load(content) and content.endswith(b"\n") or name == "sweep.yaml"
    elif parent == "code":
        assert hashlib.blake2b(content[32:], digest_size=32).digest() == content[:32]


def numbers(command: Command) -> dict[str, bytes]:
    """What equal runs have in common: all but pages and a result's own time."""
    found = {}
    for name, content in command.files().items():
        if name.startswith("out") and not name.endswith((".html", ".xml")):
            if name.endswith(("result.json", "plan.json")):
                data = json.loads(content)
                data["manifest"].pop("wall_s")
                content = json.dumps(data).encode()
            found[name] = content
    return found


def points(command: Command) -> dict[str, int]:
    """Points of sweeps that are kept, and since when."""
    folder = command.cache / "netsim" / "points"
    return {
        path.name: path.stat().st_mtime_ns for path in folder.rglob("*.json") if path.name[0] != "."
    }


PLAN = "plan s.yaml --max-load users --jobs 2 --tolerance 20% --max-replications 2 --set duration=500ms --out out"
COMMANDS = {
    "run": ["run", "s.yaml", "--jobs", "2", "--out", "out"],
    "sweep": ["sweep", "sweep.yaml", "--engine", "fast", "--jobs", "2", "--out", "out"],
    "plan": PLAN.split(),
    "import": ["import", "stack.yml", "--out", "out/swarm.yaml"],
    "warmup": ["warmup"],
}
#: What goes on where it was killed gets as far by parts of its time.
PARTS = {"sweep": 0.5, "warmup": 0.2}


@pytest.mark.timeout(0)
@pytest.mark.parametrize("name", COMMANDS)
def test_killed_at_any_moment(name: str, tmp_path: Path) -> None:
    chance = random.Random(name)

    def another(number: int) -> Command:
        return Command(tmp_path / str(number), COMMANDS[name], compiled=name != "warmup")

    begun = time.monotonic()
    calm = another(0)
    assert calm.start().wait() == 0, calm.told.read_text()
    lasts, kept = time.monotonic() - begun, len(points(calm))
    assert kept == (12 if name == "sweep" else 0)
    killed, round_ = 0, 1
    command = another(round_)
    while killed < KILLS:
        before = points(command)
        process = command.start()
        begun = time.monotonic()
        try:
            code = process.wait(chance.uniform(0, lasts * PARTS.get(name, 1.0)))
        except subprocess.TimeoutExpired:
            how = (signal.SIGKILL, signal.SIGTERM)[killed % 2]
            process.send_signal(how)
            code, killed = process.wait(), killed + 1
            assert code in (-how, 0), command.told.read_text()
        _nobody_stays(process.pid)
        assert "Traceback" not in command.told.read_text()
        for file, content in command.files().items():
            check(file, content)
        assert before.items() <= points(command).items()  # none was lost, and none ran again
        if code == 0:
            lasts = time.monotonic() - begun  # as busy as the machine is now
            assert numbers(command) == numbers(calm)
            assert len(points(command)) == kept
            round_ += 1
            command = another(round_)
    assert command.start().wait() == 0, command.told.read_text()
    assert numbers(command) == numbers(calm)
    assert len(points(command)) == kept


def _nobody_stays(number: int) -> None:
    until = time.monotonic() + 60
    while left := list(session(number)):
        assert time.monotonic() < until, f"{len(left)} processes stay"
        time.sleep(0.05)
