"""What was measured on several releases of Docker Engine, and what is simulated by ``swarm.engine`` alone, row by row.

``PYTHONPATH=tests:sim python tests/simulation/controlplane/release_rows.py`` prints the table of docs/validation.md. The machine of these trials is told by what a start took
there, which was measured, and by how much other work it had, which is fitted to the killed tasks, for all releases together; where a trial's load was written
down, by that in proportion.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache, partial

import numpy as np

from netsim.scenario.engine_versions import get_engine_value
from netsim.simulation.dataplane.commands import NEVER_PS, CommandKind
from tests.simulation.controlplane.swarms import ONE_MACHINE, Lab, samples, swarm, text
from tests.simulation.controlplane.test_truth import DATA

S = 10**12
MEASURED = ("20.10", "28.5", "29.7")
#: Processor time of a start there, in that of the shipped table: least squares over the 35 trials of 20 starts, beside 0.3 of a core that daemons
#: took all the while to answer who watched them (`start_work`).
START_WORK = 1.9
OTHER_WORK = 5.0
#: The same as health checks were tried, fitted to the two trials with a start_interval of 2 s, which no row has.
OTHER_WORK_BESIDE_CHECKS = 8.5
#: Replications for each trial whose load is known.
FEW = 3
TRIALS = [json.loads(line) for line in (DATA / "releases.jsonl").open()][1:]
#: The engines' own NetworkDB and memberlist by a clock that costs nothing, so of many trials.
CODE = [json.loads(line) for line in (DATA / "networkdb.jsonl").open()][1:]


def on(engine: str, rest: str, duration: str) -> str:
    return text(ONE_MACHINE.replace("20.10", engine) + rest, duration=duration)


def trials(case: str, engine: str) -> list[dict]:  # type: ignore[type-arg]
    return [row for row in TRIALS if (row["case"], row["engine"]) == (case, engine)]


def real(case: str, engine: str, number: str) -> list:  # type: ignore[type-arg]
    return [row[number] for row in trials(case, engine)]


def names_back_of_all(case: str, engine: str) -> list[list[float]]:
    """Of swarms and of the engines' own code, when each node had all names again; a trial whose tasks were replaced first is none."""
    code = [row["names_back_s"] for row in CODE if (row["case"], row["engine"]) == (case, engine)]
    return real(case, engine, "names_back_s") + code


@cache
def names_back(engine: str, fault: str, dark_s: int, count: int) -> np.ndarray:
    """When each node knew all names again that it had lost (s after the network was back); a row for each replication."""
    scenario = on(engine, f"faults: [{{at: 1s, {fault}, for: {dark_s}s}}]\n", f"{dark_s + 75}s")
    found = []
    for number in range(count):
        world = swarm(scenario, replication=number)
        world.env.run(until=world.scenario.duration)
        first = [
            c
            for c in world.journal.commands
            if c.kind == CommandKind.BACKEND_ADD and c.subject.count(".") == 1
        ]
        known = np.zeros(len(world.scenario.node_names()))  # of who lost none
        times = np.array([known, *(np.where(c.times_ps == NEVER_PS, 0, c.times_ps) for c in first)])
        found.append(np.maximum(0, times.max(axis=0) / S - 1 - dark_s))
    return np.array(found)


def stops(engine: str, count: int) -> tuple[list[float], list[float]]:
    """How long before the end of a process that takes 2 s after SIGTERM its row goes, and how long after a SIGKILL (s)."""
    scenario = on(engine, "operations: [{at: 1s, scale: {web: 9}}]\n", "12s")
    scenario = scenario.replace("dnsrr}", "dnsrr, image: {shutdown_time: 2s}}")
    early, late = [], []
    for number in range(count):
        world = swarm(scenario, replication=number)
        world.env.run(until=12 * S)
        (gone,) = (c for c in world.journal.commands if c.kind == CommandKind.TASK_EXITED)
        (weight,) = (c for c in world.journal.commands if c.kind == CommandKind.BACKEND_WEIGHT)
        early += [(gone.at_ps - at) / S for at in weight.times_ps]
        world = swarm(
            on(engine, "faults: [{at: 1s, kill_task: web.3}]\n", "5s"), replication=number
        )
        world.env.run(until=5 * S)
        (removed,) = (c for c in world.journal.commands if c.kind == CommandKind.BACKEND_REMOVE)
        late += [at / S - 1 for at in removed.times_ps]
    return early, late


@cache
def start_work() -> tuple[float, float]:
    """Processor time of a start as twenty were made at once, in that of the shipped table, and how much of a core answered who watched them."""
    rows = [row for engine in MEASURED for row in trials("scale", engine)]
    starts = [20 * float(get_engine_value("start_work_s", row["engine"])) for row in rows]
    found, *_ = np.linalg.lstsq(
        np.array([starts, [row["replaced_s"] for row in rows]]).T,
        np.array([row["core_s"] for row in rows]),
        rcond=None,
    )
    return float(found[0]), float(found[1])


def as_busy(case: str, event: str, engine: str) -> float:
    """The median over trials, each with as much other work as its machine had load; of a cut node, from down on."""
    found, scenario = [], on(engine, event, "90s")
    usual = np.median([row["load"] for release in MEASURED for row in trials("kill_task", release)])
    for number, row in enumerate(trials(case, engine)):
        lab = Lab(float(OTHER_WORK * row["load"] / usual), START_WORK, FEW * number)
        took = np.array(samples(scenario, "replaced_s", FEW, lab=lab))
        since = samples(scenario, "node_down_s", FEW, lab=lab) if case == "cut" else 0.0
        found.extend(took - since)
    return float(np.median(found))


CUT = "faults: [{at: 1s, link_down: worker-2}]\n"
KILL = "faults: [{at: 1s, kill_task: random(web)}]\n"
DRAIN = "operations: [{at: 1s, drain: worker-2}]\n"
MORE = "operations: [{at: 1s, scale: {web: 30}}]\n"
UPDATE = "operations: [{at: 1s, update: {web: {image: two}}}]\n"
UPDATED = "dnsrr, stop_grace_period: 1s, update_config: {parallelism: 2, delay: 3s}}"


def took(event: str, number: str, duration: str, count: int, engine: str, words: str = "") -> float:
    scenario = on(engine, event, duration)
    if words:
        scenario = scenario.replace("dnsrr}", words)
    if event == UPDATE:
        scenario = scenario.replace("replicas: 10", "replicas: 6")
    other_work = OTHER_WORK_BESIDE_CHECKS if "healthcheck" in words else OTHER_WORK
    return float(np.median(samples(scenario, number, count, lab=Lab(other_work, START_WORK))))


def elected(engine: str) -> float:
    rest = f"swarm: {{engine: '{engine}'}}\nfaults: [{{at: 1s, link_down: leader}}]\n"
    return float(np.median(samples(text(rest, workers=1, duration="60s"), "leader_elected_s", 40)))


def checked(period_s: int, engine: str) -> float:
    words = f"dnsrr, healthcheck: {{interval: 20s, start_period: {period_s}s}}}}"
    return took("operations: [{at: 1s, scale: {web: 11}}]\n", "replaced_s", "40s", 5, engine, words)


def running(period_s: int, engine: str) -> list[float]:
    """Of all releases that treat a start period alike, since there is one trial of each."""
    alike = [
        other
        for other in MEASURED
        if get_engine_value("start_interval", other) == get_engine_value("start_interval", engine)
        or not period_s
    ]
    rows = [row for other in alike for row in trials("health", other)]
    return [
        row["running_s"]
        for row in rows
        if (row["start_period_s"], row["start_interval_s"]) == (period_s, None)
    ]


def last_name(
    case: str, fault: str, dark_s: int
) -> tuple[Callable[[str], list[float]], Callable[[str], float]]:
    return (
        lambda engine: [
            max(times) for times in names_back_of_all(case, engine) if None not in times
        ],
        lambda engine: float(np.median(names_back(engine, fault, dark_s, 24).max(axis=1))),
    )


@dataclass(frozen=True)
class Row:
    """One behaviour: what each release did (its trials), and the simulated median."""

    what: str
    measured: Callable[[str], list[float]]
    simulated: Callable[[str], float]

    def holds(self, engine: str) -> bool:
        """Whether the simulated median is within a tenth of the measured one, or inside the measured spread."""
        found, told = self.measured(engine), self.simulated(engine)
        return min(found) <= told <= max(found) or abs(told / np.median(found) - 1) <= 0.1


def numbers(case: str, name: str) -> Callable[[str], list[float]]:
    return lambda engine: [float(x) for x in np.array(real(case, engine, name)).ravel()]


ROWS = {
    "blip": Row(
        "a cable is out for 8 s: the last node has all names again (s)",
        *last_name("blip8", "cut: worker-2", 8),
    ),
    "switch40": Row(
        "the switch is dark for 40 s: the same", *last_name("switch40", "switch_down: true", 40)
    ),
    "switch10": Row(
        "the switch is dark for 10 s: the same", *last_name("switch10", "switch_down: true", 10)
    ),
    "start": Row(
        "a start takes (core s; simulated with 20.10: what was measured)",
        numbers("start", "core_s"),
        lambda engine: (
            float(np.median(real("start", "20.10", "core_s")))
            * float(
                get_engine_value("start_work_s", engine) / get_engine_value("start_work_s", "20.10")
            )
        ),
    ),
    "scale": Row(
        "20 more replicas run", numbers("scale", "replaced_s"), partial(as_busy, "scale", MORE)
    ),
    "kill": Row(
        "a killed task is replaced",
        numbers("kill_task", "replaced_s"),
        partial(took, KILL, "replaced_s", "20s", 60),
    ),
    "check": Row(
        "a task with a health check every 20 s runs", partial(running, 0), partial(checked, 0)
    ),
    "start period": Row("the same with a start period", partial(running, 60), partial(checked, 60)),
    "down": Row(
        "a cut node is down", numbers("cut", "down_s"), partial(took, CUT, "node_down_s", "40s", 20)
    ),
    "cut": Row(
        "its tasks run elsewhere, after that",
        numbers("cut", "replaced_s"),
        partial(as_busy, "cut", CUT),
    ),
    "rows": Row(
        "its names are gone",
        numbers("cut", "rows_gone_s"),
        partial(took, CUT, "gossip_removed_s", "40s", 20),
    ),
    "leader": Row("a cut leader has a successor", numbers("leader", "elected_s"), elected),
    "drain": Row(
        "a node is drained",
        numbers("drain", "replaced_s"),
        partial(took, DRAIN, "replaced_s", "40s", 20),
    ),
    "update": Row(
        "six replicas are updated, two at a time",
        numbers("update", "replaced_s"),
        lambda engine: took(UPDATE, "replaced_s", "70s", 20, engine, UPDATED),
    ),
    "stop": Row(
        "a name goes before the end of a process that takes 2 s",
        numbers("stop", "row_gone_before_end_s"),
        lambda engine: float(np.median(stops(engine, 4)[0])),
    ),
    "killed": Row(
        "a name goes after SIGKILL",
        numbers("killed", "row_gone_s"),
        lambda engine: float(np.median(stops(engine, 4)[1])),
    ),
}


def line(row: Row) -> str:
    """Of the table: median (least to most, trials) and what is simulated, for each release."""
    cells = []
    for engine in MEASURED:
        found = row.measured(engine)
        if found:
            digits = 2 if max(found) < 2 else 1
            median, least, most = (
                f"{x:.{digits}f}" for x in (np.median(found), min(found), max(found))
            )
            off = "" if row.holds(engine) else " (off)"
            cells.append(
                f"{median} ({least} to {most}, {len(found)}): {row.simulated(engine):.{digits}f}{off}"
            )
        else:
            cells.append("not measured")
    return f"| {row.what} | {' | '.join(cells)} |"


if __name__ == "__main__":
    import sys

    print(f"| what, s | {' | '.join(MEASURED)} |\n|---|{'---|' * len(MEASURED)}")
    for name in sys.argv[1:] or ROWS:
        print(line(ROWS[name]), flush=True)
