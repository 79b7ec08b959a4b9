"""Storms of short faults on the checked engine. See tools/consistency/README.md."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path
from textwrap import dedent

import numpy as np
import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.core.cause import CauseCode
from netsim.network.build import build_model
from netsim.network.linux.conntrack import layout
from netsim.scenario.schema.events import OperationSpec
from netsim.scenario.schema.fault_spec import FAULT_KINDS
from netsim.simulation.run import simulate
from tests.helpers import REPO_ROOT
from tools.consistency import storm
from tools.consistency.case import Case
from tools.consistency.checking import run_check
from tools.consistency.misses import Miss
from tools.consistency.stormy import LONG_DURATION_S, generate_storm

FOLDER = REPO_ROOT / "tests" / "data" / "storms"
HANDLERS = "simulation/dataplane/handlers"
#: For each kind of stale ID: the line that clears it, and what the check must then report.
PLANTS = {
    "conntrack-record": (
        f"{HANDLERS}/devices/conntrack.py",
        "conn.flow_id = NULL_ROW_INDEX",
        " of flow_tables ",
    ),
    "event": (
        f"{HANDLERS}/application/clients/requests.py",
        "request.timer_event_id = NULL_ROW_INDEX",
        " of events ",
    ),
    "row-in-use-again": (
        f"{HANDLERS}/application/clients/connection_pool.py",
        "run.connections[conn_id].app.attempt_id = NULL_ROW_INDEX",
        "stale_id of attempts ",
    ),
}
FIND_VIOLATION = """
import pathlib, sys
from tools.consistency import storm
from tools.consistency.case import Case

for seed in range(500):
    for each in storm.check_storm(Case(seed, pathlib.Path())):
        if sys.argv[1] in each.detail:
            sys.exit(print("found by storm", seed, each.detail))
        if each.figure == storm.NO_VIOLATION.name:
            break
"""


def test_storms_draw_every_kind_of_fault_and_operation_with_every_option() -> None:
    storms = [generate_storm(seed) for seed in range(500)]
    faults = [fault for each in storms for fault in each["faults"]]
    drawn = {(verb, key) for x in faults for verb in x.keys() & FAULT_KINDS.keys() for key in x}
    operations = {key for each in storms for step in each["operations"] for key in step}

    wanted = {(verb, key) for verb, kind in FAULT_KINDS.items() for key in (verb, *kind.options)}
    assert wanted - drawn == set()
    assert set(OperationSpec.verbs) - operations == set()


@pytest.mark.parametrize(
    "seed", [0, 1, 2, 11, *(pytest.param(x, marks=pytest.mark.slow) for x in (4, 5, 6, 8))]
)
def test_check_holds_on_a_fixed_sample(seed: int, tmp_path: Path) -> None:
    report = run_check("storm", Case(seed, tmp_path))

    assert storm.SAME_RECORD.name in {each.figure for each in report.observations}
    assert report.misses == []


@pytest.mark.slow
@pytest.mark.parametrize("name", sorted(file.stem for file in FOLDER.glob("*.yaml")))
def test_check_holds_on_a_storm_that_once_broke_it(name: str, tmp_path: Path) -> None:
    report = Miss.read(FOLDER / f"{name}.yaml", "storm").replay(tmp_path)

    assert storm.SAME_RECORD.name in {each.figure for each in report.observations}
    assert report.misses == []


@pytest.mark.slow
def test_power_cut_gives_a_result_for_every_seed() -> None:
    scenario = netsim.load(FOLDER / "power-cut.yaml")
    model = build_model(scenario)
    assert all(simulate(scenario, model, seed, 0).complete for seed in range(1, 21))


@pytest.mark.parametrize(
    ("numbers", "is_wrong"), [([2, 0, 1], False), ([0, 2], True), ([0, 1, 1, 2], True), ([], True)]
)
def test_lost_and_repeated_requests_are_noticed(numbers: list[int], *, is_wrong: bool) -> None:
    assert bool(storm.describe_miscount(np.array(numbers, np.int64), 3)) == is_wrong


@pytest.mark.slow
def test_outage_at_the_end_needs_a_lasting_cause() -> None:
    scenario = loads(
        dedent(f"""
        netsim: 1
        duration: {LONG_DURATION_S}s
        nodes: {{node: {{role: manager}}}}
        services: {{web: {{ports: ["80:80"], restart_policy: {{condition: none}}}}}}
        load: {{users: {{from: outside, to: "web:80", rate: 1/s, timeout: 1s}}}}
        faults: [{{at: 5s, kill_task: web.1}}]
    """)
    )
    record = simulate(scenario, build_model(scenario), 1, 0, keep_requests=True)
    assert list(storm.iter_unexplained_outages(record)) == []

    cause = record.failures[0].cause.model_copy(update={"code": CauseCode.UNEXPLAINED})
    record.failures = [each._replace(cause=cause) for each in record.failures]
    assert len(list(storm.iter_unexplained_outages(record))) == 1


def test_scan_for_flows_cannot_mistake_a_namespace_for_one() -> None:
    assert layout.ConntrackNamespace.PLACES["node_id"] == layout.TrackedFlow.PLACES["state"]
    assert layout.ConntrackState.WIDTH > layout.STATE_STALE_TEMPLATE  # Nodes come after it.


@pytest.mark.full
@pytest.mark.timeout(900)
@pytest.mark.parametrize("kind", PLANTS)
def test_planted_stale_id_is_caught_within_500_storms(kind: str, tmp_path: Path) -> None:
    file, line, expected = PLANTS[kind]
    package = Path(shutil.copytree(Path(netsim.__file__).parent, tmp_path / "netsim"))
    source = (package / file).read_text(encoding="utf-8")
    assert line in source
    (package / file).write_text(source.replace(line, "pass", 1), encoding="utf-8")

    output = subprocess.check_output(
        [sys.executable, "-c", FIND_VIOLATION, expected],
        cwd=tmp_path,  # Its packages come first.
        env=os.environ | {"PYTHONPATH": str(REPO_ROOT)},
        text=True,
    )

    print(output)
    assert "found by storm" in output
