"""Schedulers of installed packages: compiled where that can be, as Python code where it cannot, and what they do wrong is told."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from typing import Any

import pytest

from tests.helpers import INSTALLED

COMPILED = '''
"""The oldest destination, and each other one for every third connection: its own numbers say which."""
from netsim.network.linux.ipvs.layout import STARTED, dest_at
from netsim.core.jit.records import Row, make_row_accessor


class Seen(Row, line=False):
    changes: int
    connections: int


CELLS = Seen.WIDTH
seen_at = make_row_accessor(Seen)


def changed(tables, service, dest_id, what):
    seen = seen_at(tables, service.sched_data)
    seen.changes = 100 if what == STARTED else seen.changes + 1


def schedule(tables, service, packet):
    seen = seen_at(tables, service.sched_data)
    seen.connections += 1
    dest_id = service.destinations.head
    if seen.connections % 3 == 0 or seen.changes < 103:
        return dest_id
    while dest_at(tables, dest_id).next >= 0:
        dest_id = dest_at(tables, dest_id).next
    return dest_id
'''
#: The same, in a way that is not compiled.
PYTHON = COMPILED.replace("connections += 1\n", "connections += len(f'{service!r}'.split('xyz'))\n")
BROKEN = COMPILED.replace(
    "    seen.connections += 1\n",
    "    raise LookupError(f'nothing for {sorted({packet.now: 1})}')\n",
)
SCENARIO = """netsim: 1
duration: 1s
warmup: 0s
runs: 1
nodes: {m: {role: manager, cores: 4}}
networks: {net: {}}
services: {web: {replicas: 3, networks: [net], ports: ["80:80"], ipvs: {scheduler: NAME}, work: {cpu: 100us}}}
load: {users: {from: outside, to: "web:80", rate: {constant: 150/s}}}
"""
#: Packages are found as a process starts: one for all of them.
RUN = """
import json, sys, netsim
from netsim.analysis.loading import loads
text, asked = json.load(sys.stdin)
print(json.dumps([netsim.run(loads(text.replace("NAME", name)), engine=engine).to_dict() for name, engine in asked]))
"""
ASKED = [
    ("compiled", "fast"),
    ("compiled", "reference"),
    ("python", "fast"),
    ("python", "reference"),
    ("broken", "fast"),
]


@pytest.fixture(scope="module")
def found(tmp_path_factory: pytest.TempPathFactory) -> dict[tuple[str, str], dict[str, Any]]:
    """Results by scheduler and engine."""
    folder = tmp_path_factory.mktemp("package")
    for name, code in {"compiled": COMPILED, "python": PYTHON, "broken": BROKEN}.items():
        (folder / f"my_{name}.py").write_text(code)
    info = folder / "my_schedulers-1.0.dist-info"
    info.mkdir()
    (info / "METADATA").write_text("Metadata-Version: 2.1\nName: my-schedulers\nVersion: 1.0\n")
    (info / "entry_points.txt").write_text(
        "[netsim.schedulers]\ncompiled = my_compiled\npython = my_python\nbroken = my_broken\n"
    )
    done = subprocess.run(
        [sys.executable, "-c", RUN],
        input=json.dumps([SCENARIO, ASKED]),
        capture_output=True,
        text=True,
        env={**os.environ, "PYTHONPATH": os.pathsep.join([str(folder), INSTALLED])},
        check=False,
    )
    assert done.returncode == 0, done.stderr
    return dict(zip(ASKED, json.loads(done.stdout), strict=True))


def shares(found: dict[str, Any]) -> list[float]:
    busy = [found["resources"][f"web.{k}/workers"]["utilization"]["value"] for k in (1, 2, 3)]
    return [one / sum(busy) for one in busy]


@pytest.mark.parametrize("name", ["compiled", "python"])
def test_every_third_connection_goes_to_the_newest_and_the_others_to_the_oldest(
    found: dict[tuple[str, str], dict[str, Any]], name: str
) -> None:
    """web.3 is the newest of the list. Both engines choose alike; what is not compiled says so."""
    fast, reference = found[name, "fast"], found[name, "reference"]
    assert fast["samples"] == reference["samples"]
    assert shares(fast) == pytest.approx([2 / 3, 0, 1 / 3], abs=0.01)
    told = [
        text
        for text in fast["manifest"]["warnings"]
        if text["code"] == "run_warning.scheduler_interpreted"
    ]
    assert bool(told) is (name == "python")


def test_one_that_fails_says_what_it_raised(found: dict[tuple[str, str], dict[str, Any]]) -> None:
    broken = found["broken", "fast"]
    assert broken["workloads"]["users"]["completed"] == 0
    told = [
        text
        for text in broken["manifest"]["warnings"]
        if text["code"] == "run_warning.scheduler_failed"
    ]
    assert len(told) == 1
    assert told[0]["params"]["exception"] == "LookupError"
