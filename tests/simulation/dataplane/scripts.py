"""Runs a few requests at chosen times, so that a test can calculate how each of them ends.

The users call `web` on the node `front-1`, which calls `api` on `back-1`. There is no swarm: tasks
and nodes change only by the commands that a test gives. All times are in milliseconds.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from itertools import groupby, pairwise
from typing import Any

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.results.records.run_record import RunRecord
from netsim.scenario.overrides import Overrides
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand, Degradation
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.run import SimulationRun
from tests.simulation.dataplane.planes import list_outcomes

MS_PS = 10**9
#: A request's latency if it succeeded, or else its outcome and the time until it failed.
Ending = int | tuple[str, int]
Settings = Mapping[str, object]

SCENARIO = """
netsim: 1
duration: 4s
warmup: 0s
start: cold
nodes: {{front: {{role: manager, cores: 8}}, back: {{cores: 8}}}}
outside: {{rtt: 10us, load_balancer: {{nodes: [front-1]}}}}
networks: {{net: {{}}}}
services:
  web:
    networks: [net]
    ports: ["80:80"]
    placement: {{constraints: [node.role == manager]}}
    calls: [{calls}]
  api: {{networks: [net], placement: {{constraints: [node.role == worker]}}, {api}}}
load:
  users: {{from: outside, to: "web:80", rate: {rate}}}
"""
_NEW_ENTRY = re.compile(r"(services|load)\.(?!web|api|users)\w+")


class _RunWithoutSwarm(SimulationRun):
    def _start_monitors(self, plane: DataPlane) -> None:
        """Leave out the monitors, which would start a swarm on a full link."""


def format_rate(times_ms: Sequence[int]) -> str:
    """Return the YAML of a rate whose requests start at these times."""
    points = []
    end_ms = 0
    for gap_ms, equal_gaps in groupby(b - a for a, b in pairwise([0, *times_ms])):
        points.append(f"[{end_ms}ms, {1000 / gap_ms:.9f}/s]")
        end_ms += gap_ms * len(list(equal_gaps))
        points.append(f"[{end_ms}ms, {1000 / gap_ms:.9f}/s]")
    # The rate falls to 0 within half a request, so that rounding cannot lose the last one.
    return f"{{constant: [{', '.join(points)}, [{end_ms + 1}ms, 0/s]]}}"


def create_run(
    calls: str,
    api: str,
    times_ms: Sequence[int],
    commands: Sequence[DataPlaneCommand] = (),
    settings: Settings | None = None,
) -> SimulationRun:
    """Prepare a run that logs every request.

    Args:
        calls: The YAML of the calls of `web`, without the brackets.
        api: The YAML of further keys of `api`, without the braces.
        times_ms: When the users' requests start.
        commands: What happens to the tasks and nodes.
        settings: Overrides by dotted key, as for `--set`, and further services and workloads.
    """
    text = SCENARIO.format(calls=calls, api=api, rate=format_rate(times_ms))
    changed = dict(settings or {})
    added = {key: changed.pop(key) for key in list(changed) if _NEW_ENTRY.fullmatch(key)}
    model = build_model(loads(text, overrides=Overrides(changed, added)))
    run = _RunWithoutSwarm(model, 1, 0, keep_requests=True, may_lag=True, is_trial=True)
    assert run.data_plane is not None
    run.data_plane.apply(commands)
    return run


def run_script(
    calls: str,
    api: str,
    times_ms: Sequence[int],
    commands: Sequence[DataPlaneCommand] = (),
    settings: Settings | None = None,
) -> RunRecord:
    """Return the record of the run that `create_run` prepares."""
    run = create_run(calls, api, times_ms, commands, settings)
    record = run.run()
    assert run.data_plane is not None
    run.data_plane.release_memory()
    return record


def at(time_ms: int, kind: CommandKind, subject: str = "api.1", **fields: Any) -> DataPlaneCommand:
    """Return a command for a time."""
    return DataPlaneCommand(kind, subject, time_ms * MS_PS, **fields)


def degrade(
    task: str = "api.1", since_ms: int = 0, until_ms: int = 10**6, delay_ms: int = 0, **effects: Any
) -> list[DataPlaneCommand]:
    """Return the commands that degrade a task for a time. `effects` are `errors` or `refuses`."""
    degradation = Degradation(delay_ps=delay_ms * MS_PS, **effects)
    return [
        at(since_ms, CommandKind.TASK_DEGRADED, task, degradation=degradation),
        at(until_ms, CommandKind.TASK_DEGRADED, task, degradation=Degradation()),
    ]


def round_ms(time_ps: float) -> int:
    """Round a time to 10 ms, which hides the few milliseconds of the network."""
    return 10 * round(time_ps / (10 * MS_PS))


def list_endings(record: RunRecord, workload: str = "users") -> list[Ending]:
    """Return how each request ended, in the order of their starts."""
    log = record.workloads[workload].log
    latencies_ms = map(round_ms, log.finish_ps - log.start_ps)
    return [
        latency_ms if outcome == "completed" else (outcome, latency_ms)
        for outcome, latency_ms in zip(list_outcomes(log), latencies_ms, strict=True)
    ]


def count_by_task(record: RunRecord, counter: str = "requests", service: str = "api") -> list[int]:
    """Return a counter of `TaskRecord` for each task of a service."""
    return [getattr(task, counter) for task in record.endpoints[service].tasks.values()]


def list_causes(record: RunRecord) -> set[tuple[str, str]]:
    """Return the code and the place of each cause of failed requests."""
    return {(each.cause.code.value, each.cause.where) for each in record.failures}
