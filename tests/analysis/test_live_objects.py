"""A process that gives many answers keeps nothing of the earlier ones."""

from __future__ import annotations

import gc
import math
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

import netsim
from netsim.analysis.experiment.runner import Runner
from netsim.core import garbage
from netsim.network.model.entities import Model
from netsim.results.records.run_record import RunRecord
from netsim.scenario.schema.root import Scenario

pytestmark = pytest.mark.slow

SWARM = """
netsim: 1
duration: 2s
nodes: {node: {role: manager, cores: 2}}
services: {web: {ports: ["80:80"], work: {cpu: 1ms}}}
load: {users: {from: outside, to: "web:80", rate: 100/s}}
"""
HERE = netsim.Execution(jobs=1, cache=False)
COMMANDS: dict[str, Callable[..., object]] = {
    "run": lambda file, overrides, execution: netsim.run(
        netsim.load(file, overrides=overrides), effort="verdict", execution=execution
    ),
    "plan": lambda file, **options: netsim.plan(file, min_nodes="node", **options),
    "fix": lambda file, **options: netsim.fix(file, zero_downtime=True, **options),
}


@pytest.fixture
def swarm(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """Yield a scenario file. Only netsim collects cycles meanwhile, however small they are."""
    monkeypatch.setattr(garbage, "MIN_GROWTH_BYTES", -math.inf)
    monkeypatch.setattr(garbage, "_least_bytes", 0)
    path = tmp_path / "swarm.yaml"
    path.write_text(SWARM)
    gc.disable()
    yield path
    gc.enable()


def count_large_objects() -> int:
    return sum(type(each) in (Runner, Scenario, Model, RunRecord) for each in gc.get_objects())


@pytest.mark.sample("run", "plan")
@pytest.mark.parametrize("command", COMMANDS)
def test_repeated_calls_keep_no_runs_or_models(command: str, swarm: Path) -> None:
    counts = []
    for cpu_us in range(1000, 1003):
        overrides = {"services.web.work.cpu": f"{cpu_us}us"}
        COMMANDS[command](swarm, overrides=overrides, execution=HERE)
        counts.append(count_large_objects())

    assert counts[-1] <= counts[1]


def test_sweep_keeps_no_runs_or_scenarios_of_its_finished_points(swarm: Path) -> None:
    path = swarm.with_name("sweep.yaml")
    vary = "{services.web.work.cpu: [1ms, 2ms, 3ms, 4ms, 5ms]}"
    path.write_text(f"sweep: {{scenario: swarm.yaml, runs: 2, vary: {vary}}}")
    counts = []

    def count(*_: object) -> None:
        counts.append(count_large_objects())

    netsim.sweep(path, cache=False, execution=HERE, on_point=count)

    assert len(counts) == 5
    assert counts[-1] <= counts[1]
