"""Simulates the measured outages in `tests/data/client_outages` and prints them as Markdown.

    python -m validation.clients.outages [TOPIC...]

Each file has `situations` and `rows`. A situation is a scenario with a fault at `fault_at`: one of
its own `faults`, or a `script` that reproduces the timing of the lab, where no Swarm took part. A
row is one measured client in a situation. It has an `id`, scenario keys to `set`, and either
`measured: [min, median, max]` or `longer_than`, in seconds. It can name one of `METRICS`, override
`fault_at`, and explain a known `miss`.
"""

from __future__ import annotations

import json
import math
import sys
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from statistics import median
from typing import Any, NamedTuple

import numpy as np
import yaml

from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.core.units import parse_duration
from netsim.network.build import build_model
from netsim.results.impact.jobs import find_longest_redelivery_s
from netsim.results.records.run_record import RequestOutcome, RunRecord
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.environment import SimpyProcessGenerator
from netsim.simulation.run import SimulationRun

DATA_DIR = Path(__file__).parents[2] / "tests" / "data" / "client_outages"
#: A row gets the smaller number of runs if those agree within 1%.
MIN_RUNS_PER_ROW, RUNS_PER_ROW = 4, 11
#: A row is reproduced if the simulated median is this close to the measured range or median.
RANGE_TOLERANCE_S, MEDIAN_TOLERANCE_FRACTION = 1.0, 0.15
#: A call that takes longer counts as blocked.
MAX_UNBLOCKED_LATENCY_PS = PS_PER_S
#: The commands of each step of a script, with their values.
COMMANDS_BY_STEP = {
    "kill": [(CommandKind.TASK_EXITED, 0)],
    "silence": [(CommandKind.SANDBOX_REMOVED, 0)],
    # Like the lab's DNAT, which forwards open connections to a backend that has been withdrawn.
    "withdraw_without_reset": [(CommandKind.BACKEND_WEIGHT, 0)],
    "withdraw": [(CommandKind.BACKEND_REMOVE, 0), (CommandKind.DISCOVERED_BACKEND_REMOVE, 0)],
    "announce": [(CommandKind.BACKEND_ADD, 1), (CommandKind.DISCOVERED_BACKEND_ADD, 1)],
}


class Row(NamedTuple):
    """One measured row of a data file, with the `situation` that it refers to."""

    topic: str
    fields: dict[str, Any]
    situation: dict[str, Any]

    def is_reproduced_by(self, simulated_s: float) -> bool:
        """Return whether a simulated median agrees with the measurement."""
        if "longer_than" in self.fields:
            return bool(simulated_s > (1 - MEDIAN_TOLERANCE_FRACTION) * self.fields["longer_than"])
        low_s, median_s, high_s = self.fields["measured"]
        return bool(
            low_s - RANGE_TOLERANCE_S <= simulated_s <= high_s + RANGE_TOLERANCE_S
            or abs(simulated_s - median_s) <= MEDIAN_TOLERANCE_FRACTION * median_s
        )


def load_rows(*topics: str) -> list[Row]:
    """Return the rows of the data files with these names, or of all of them."""
    rows = []
    for path in sorted(DATA_DIR.glob("*.yaml")):
        if not topics or path.stem in topics:
            data = yaml.load(path.read_text(encoding="utf-8"), Loader=yaml.CSafeLoader)
            situations = data["situations"]
            rows += [Row(data["title"], row, situations[row["situation"]]) for row in data["rows"]]
    return rows


def measure_outage_s(run: SimulationRun, fault_ps: int) -> float:
    """Return the time until the first good answer after the last failed or blocked call."""
    log = run.run().workloads[min(run.scenario.load)].log
    is_good = log.outcome == RequestOutcome.COMPLETED
    is_bad = ~is_good | (log.finish_ps - log.start_ps > MAX_UNBLOCKED_LATENCY_PS)
    since_ps = np.max(log.start_ps[is_bad], initial=0)
    answers_ps = log.finish_ps[is_good & (log.start_ps >= since_ps) & (log.finish_ps > fault_ps)]
    if not answers_ps.size or (is_bad.any() and since_ps > 0.98 * run.scenario.duration):
        return math.inf
    return float(answers_ps.min() - fault_ps) / PS_PER_S


def measure_first_call_at_idle_task_s(run: SimulationRun, fault_ps: int) -> float:
    """Return the time until one of the `spare` tasks, which the script announces, gets a call."""
    plane = run.data_plane
    assert plane is not None
    spares = [f"api.{slot}" for slot in (4, 5, 6)]
    for now_ps in range(fault_ps, run.scenario.duration, PS_PER_S // 4):
        run.env.run(until=now_ps / PS_PER_S)
        if any(plane.get_worker_counters(task)[0] for task in spares):
            return (now_ps - fault_ps) / PS_PER_S
    return math.inf


def measure_first_calls_s(run: SimulationRun, fault_ps: int) -> float:
    """Return the time until as many calls have ended as the workload has users."""
    name = min(run.scenario.load)
    ends_ps = np.sort(run.run().workloads[name].log.finish_ps)
    return float(ends_ps[ends_ps >= 0][(run.scenario.load[name].users or 1) - 1]) / PS_PER_S


def _find_event_ps(record: RunRecord, what: str) -> int:
    return next(
        round(float(str(e["t_s"])) * PS_PER_S) for e in record.timeline if e["what"] == what
    )


def measure_promotion_s(run: SimulationRun, _fault_ps: int) -> float:
    """Return the time from the loss of a replica set's primary until the next promotion."""
    record = run.run()
    return (_find_event_ps(record, "promoted") - _find_event_ps(record, "primary lost")) / PS_PER_S


def measure_outage_after_stop_s(run: SimulationRun, _fault_ps: int) -> float:
    """Return the outage from the moment at which Swarm sends SIGTERM to a primary."""
    return measure_outage_s(run, _find_event_ps(run.run(), "primary lost"))


def measure_redelivery_s(run: SimulationRun, fault_ps: int) -> float:
    """Return the time until the last job of a dead worker returns to its queue."""
    interruptions = run.run().job_interruptions
    is_redelivered = any(each.redelivered for each in interruptions)
    return find_longest_redelivery_s(interruptions) if is_redelivered else math.inf


def measure_first_job_s(run: SimulationRun, fault_ps: int) -> float:
    """Return the time until the task `worker.1` takes its first job after the fault."""
    plane = run.data_plane
    elapsed_s = 0.25
    assert plane is not None
    run.env.run(until=fault_ps / PS_PER_S + elapsed_s)
    before, _ = plane.get_worker_counters("worker.1")
    while plane.get_worker_counters("worker.1")[0] == before:
        elapsed_s += max(0.25, elapsed_s / 200)
        if fault_ps + elapsed_s * PS_PER_S >= run.scenario.duration:
            return math.inf
        run.env.run(until=fault_ps / PS_PER_S + elapsed_s)
    return elapsed_s


def measure_session_step_s(column: int, run: SimulationRun, fault_ps: int) -> float:
    """Return the median time until a column of `SessionRecord.outages_ps`."""
    (sessions,) = run.run().sessions.values()
    times_ps = sessions.outages_ps[:, column]
    has_happened = (times_ps >= 0) & (times_ps <= run.scenario.duration)
    return float(np.median(np.where(has_happened, (times_ps - fault_ps) / PS_PER_S, math.inf)))


def count_most_sessions_at_a_task(run: SimulationRun, fault_ps: int) -> float:
    """Return the highest number of sessions that one task has at the end."""
    (sessions,) = run.run().sessions.values()
    return max(sessions.connections_by_task.values())


#: By name: a function that completes a run and returns a time in seconds after the fault.
METRICS: dict[str, Callable[[SimulationRun, int], float]] = {
    "redelivery": measure_redelivery_s,
    "first_job": measure_first_job_s,
    "session_loss_noticed": partial(measure_session_step_s, 1),
    "session_restored": partial(measure_session_step_s, 2),
    "most_sessions_at_a_task": count_most_sessions_at_a_task,
    "outage": measure_outage_s,
    "first_call_at_new_task": measure_first_call_at_idle_task_s,
    "promotion": measure_promotion_s,
    "outage_after_stop": measure_outage_after_stop_s,
    "first_calls": measure_first_calls_s,
}


def run_script(
    run: SimulationRun, situation: dict[str, Any], fault_ps: int
) -> SimpyProcessGenerator:
    """Hide a situation's `spare` tasks, and apply its `script` from the time of the fault.

    The task `busiest:SERVICE` is the one of that service with the most requests just before it.
    """
    plane = run.data_plane
    assert plane is not None

    def apply(step: str, task: str) -> None:
        commands = COMMANDS_BY_STEP[step]
        plane.apply([DataPlaneCommand(kind, task, plane.now_ps, value) for kind, value in commands])

    for task in situation.get("spare", ()):
        apply("withdraw", task)
    yield run.env.timeout_ps(max(0, fault_ps - PS_PER_S // 2 - run.env.now_ps))
    before = {name: plane.get_worker_counters(name)[0] for name in run.model.tasks}
    yield run.env.timeout_ps(fault_ps - run.env.now_ps)
    recent = {name: plane.get_worker_counters(name)[0] - count for name, count in before.items()}
    busiest = {
        f"busiest:{service}": max((task.name for task in tasks), key=recent.__getitem__)
        for service, tasks in run.model.services.items()
    }
    for step in situation.get("script", ()):
        yield run.env.timeout_ps(fault_ps + parse_duration(step["after"]) - run.env.now_ps)
        apply(step["do"], busiest.get(step["task"], step["task"]))


def simulate_row(row: Row, runs: int = RUNS_PER_ROW, engine: str = "fast") -> float:
    """Return the median of a row's metric over several runs, in seconds. It can be infinite."""
    overrides = {key: json.dumps(value) for key, value in row.fields.get("set", {}).items()}
    overrides["start"] = "cold"  # The script decides which tasks the first connections can reach.
    model = build_model(loads(json.dumps(row.situation["scenario"]), overrides=overrides))
    fault_ps = parse_duration(row.fields.get("fault_at", row.situation["fault_at"]))
    values_s = []
    for index in range(runs):
        run = SimulationRun(model, 1, index, engine=engine, keep_requests=True)
        if "script" in row.situation:
            run.env.process(run_script(run, row.situation, fault_ps))
        values_s.append(METRICS[row.fields.get("metric", "outage")](run, fault_ps))
        if len(values_s) == MIN_RUNS_PER_ROW and max(values_s) <= 1.01 * min(values_s):
            break
    return median(values_s)


def format_report(results: list[tuple[Row, float]]) -> Iterator[str]:
    """Yield the lines of two Markdown tables: the counts by topic, and the rows that miss."""
    yield "| Topic | Rows | Reproduced |\n|---|---|---|"
    for topic in (*dict.fromkeys(row.topic for row, _ in results), "All"):
        hits = [row.is_reproduced_by(s) for row, s in results if topic in (row.topic, "All")]
        yield f"| {topic} | {len(hits)} | {sum(hits)} ({sum(hits) / len(hits):.0%}) |"
    yield "\n| Row that misses | Measured (s) | Simulated (s) | Why |\n|---|---|---|---|"
    for row, simulated_s in results:
        if not row.is_reproduced_by(simulated_s):
            fields = row.fields
            measured = " / ".join(map(str, fields.get("measured", ())))
            measured = measured or f"over {fields['longer_than']}"
            simulated = "never" if simulated_s == math.inf else f"{simulated_s:.1f}"
            yield f"| `{fields['id']}` | {measured} | {simulated} | {fields.get('miss', '')} |"


if __name__ == "__main__":
    print(*format_report([(row, simulate_row(row)) for row in load_rows(*sys.argv[1:])]), sep="\n")
