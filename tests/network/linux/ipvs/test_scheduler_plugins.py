"""IPVS schedulers from plug-in packages: compiled, interpreted, and raising an exception."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from typing import Any

import pytest

from tests.helpers import NETSIM_IMPORT_DIR

pytestmark = pytest.mark.slow

COMPILABLE_PLUGIN = '''
"""Send every third connection to the newest destination and the others to the oldest."""
from netsim.network.linux.ipvs.layout import EVENT_SERVICE_STARTED, dest_at
from netsim.core.jit.records import Row, make_row_accessor


class Counters(Row, line=False):
    changes: int
    connections: int


CELLS = Counters.WIDTH
counters_at = make_row_accessor(Counters)


def changed(tables, service, dest_id, event):
    counters = counters_at(tables, service.sched_data)
    counters.changes = 100 if event == EVENT_SERVICE_STARTED else counters.changes + 1


def schedule(tables, service, packet):
    counters = counters_at(tables, service.sched_data)
    counters.connections += 1
    dest_id = service.destinations.head
    if counters.connections % 3 == 0 or counters.changes < 103:
        return dest_id
    while dest_at(tables, dest_id).next >= 0:
        dest_id = dest_at(tables, dest_id).next
    return dest_id
'''
#: The same scheduler, with string operations that the compiler rejects.
UNCOMPILABLE_PLUGIN = COMPILABLE_PLUGIN.replace(
    "connections += 1\n", "connections += len(f'{service!r}'.split('xyz'))\n"
)
RAISING_PLUGIN = COMPILABLE_PLUGIN.replace(
    "    counters.connections += 1\n",
    "    raise LookupError(f'nothing for {sorted({packet.now_ps: 1})}')\n",
)
SCENARIO = """netsim: 1
duration: 1s
warmup: 0s
runs: 1
nodes: {m: {role: manager, cores: 4}}
networks: {net: {}}
services:
  web:
    {replicas: 3, networks: [net], ports: ["80:80"], ipvs: {scheduler: NAME}, work: {cpu: 100us}}
load: {users: {from: outside, to: "web:80", rate: {constant: 150/s}}}
"""
#: Plug-ins are discovered at start-up, so all cases run in one subprocess.
RUNNER_SCRIPT = """
import json, sys, netsim
from netsim.analysis.inputs.loading import loads
text, cases = json.load(sys.stdin)
results = [netsim.run(loads(text.replace("NAME", name)), engine=engine) for name, engine in cases]
print(json.dumps([result.to_dict() for result in results]))
"""
SCHEDULER_ENGINE_PAIRS = [
    ("compiled", "fast"),
    ("compiled", "reference"),
    ("python", "fast"),
    ("python", "reference"),
    ("broken", "fast"),
]


@pytest.fixture(scope="module")
def results(tmp_path_factory: pytest.TempPathFactory) -> dict[tuple[str, str], dict[str, Any]]:
    """Install the plug-ins and return the results by (scheduler, engine)."""
    folder = tmp_path_factory.mktemp("package")
    for name, code in {
        "compiled": COMPILABLE_PLUGIN,
        "python": UNCOMPILABLE_PLUGIN,
        "broken": RAISING_PLUGIN,
    }.items():
        (folder / f"my_{name}.py").write_text(code)
    info = folder / "my_schedulers-1.0.dist-info"
    info.mkdir()
    (info / "METADATA").write_text("Metadata-Version: 2.1\nName: my-schedulers\nVersion: 1.0\n")
    (info / "entry_points.txt").write_text(
        "[netsim.schedulers]\ncompiled = my_compiled\npython = my_python\nbroken = my_broken\n"
    )
    process = subprocess.run(
        [sys.executable, "-c", RUNNER_SCRIPT],
        input=json.dumps([SCENARIO, SCHEDULER_ENGINE_PAIRS]),
        capture_output=True,
        text=True,
        env={**os.environ, "PYTHONPATH": os.pathsep.join([str(folder), NETSIM_IMPORT_DIR])},
        check=False,
    )
    assert process.returncode == 0, process.stderr
    return dict(zip(SCHEDULER_ENGINE_PAIRS, json.loads(process.stdout), strict=True))


def compute_backend_shares(result: dict[str, Any]) -> list[float]:
    """Return the fraction of the load that each of the three tasks handled."""
    busy = [result["resources"][f"web.{k}/workers"]["utilization"]["value"] for k in (1, 2, 3)]
    return [utilization / sum(busy) for utilization in busy]


def list_warnings(result: dict[str, Any], code: str) -> list[dict[str, Any]]:
    return [each["detail"] for each in result["findings"] if each["detail"]["code"] == code]


@pytest.mark.full
@pytest.mark.parametrize("name", ["compiled", "python"])
def test_plugin_distributes_connections_identically_in_both_engines(
    results: dict[tuple[str, str], dict[str, Any]], name: str
) -> None:
    """The newest destination is web.3, and the oldest is web.1."""
    fast = results[name, "fast"]
    reference = results[name, "reference"]
    assert fast["samples"] == reference["samples"]
    assert compute_backend_shares(fast) == pytest.approx([2 / 3, 0, 1 / 3], abs=0.01)


@pytest.mark.full
def test_only_uncompilable_plugin_causes_interpreter_warning(
    results: dict[tuple[str, str], dict[str, Any]],
) -> None:
    assert list_warnings(results["python", "fast"], "run_warning.scheduler_interpreted")
    assert not list_warnings(results["compiled", "fast"], "run_warning.scheduler_interpreted")


@pytest.mark.full
def test_exception_in_plugin_is_reported_as_warning(
    results: dict[tuple[str, str], dict[str, Any]],
) -> None:
    broken = results["broken", "fast"]
    assert broken["workloads"]["users"]["completed"] == 0
    (warning,) = list_warnings(broken, "run_warning.scheduler_failed")
    assert warning["params"]["exception"] == "LookupError"
