"""Runs of a data plane in which things happen, and what is recorded of them (tests/data/dataplane).

``python tests/simulation/dataplane/recorded_runs.py`` records all results again, by the compiled data plane: where a change of the model is meant.
"""

from __future__ import annotations

import gzip
import hashlib
import json
import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import astuple, dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import yaml

from netsim.analysis.loading import load
from netsim.core.units import parse_duration
from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.results.records.run_record import REQUEST_OUTCOMES, RunRecord, WorkloadRecord
from netsim.scenario import Scenario
from netsim.scenario.load_factor import scale_load
from netsim.simulation.coupling.fixed_point import simulate_with_control_plane as with_swarm
from netsim.simulation.dataplane.commands import (
    NEVER_PS,
    AddressHolder,
    CommandKind,
    DataPlaneCommand,
    LinkState,
)
from netsim.simulation.dataplane.engine import DataPlane, run_to_completion
from netsim.simulation.dataplane.setup.topology import Topology
from tests.helpers import REPO_ROOT, SECOND_PS, load_scenario_text
from tests.simulation.dataplane.late_tasks import add_task
from tests.simulation.dataplane.random_scenarios import Step

DATA = REPO_ROOT / "tests/data/dataplane"
RESULTS = DATA / "results.json"
RANDOM = DATA / "random.json.gz"
SWARMS = DATA / "swarms.json.gz"
#: Scenarios that show that they cannot be placed.
REFUSED = ("address-exhaustion", "mtu-blackhole")
#: What a container needs before it is started again.
PAUSE_PS = 100 * 10**9
#: Profiles are read again when a swarm makes tasks.
FOLDER = tempfile.TemporaryDirectory()

#: What makes a data plane.
Kind = Callable[[Topology], DataPlane]
Summary = dict[str, Any]


@dataclass(frozen=True)
class Case:
    """A scenario's text, and steps: each has ``at`` and one of

    - the name of a `What` with its subject, and other fields of `Change` (``times``: one for each node, the last one for all others);
    - ``begin``: one more task is made like this one, its name has an x behind it;
    - ``control``: what control traffic takes of each node's card (bit/s).
    """

    text: str
    steps: Sequence[Step] = ()
    settings: Mapping[str, object] = field(default_factory=dict)

    def world(self) -> Topology:
        """What a data plane is made of. Raises ``ModelError`` where the scenario asks for more than there is."""
        scenario = load_scenario_text(self.text, Path(FOLDER.name), self.settings)
        scenario.ignore_limits()
        return Topology(scenario, build_model(scenario), scenario.seed, 1, keep_requests=True)

    def summary(self, kind: Kind = DataPlane) -> Summary:
        """Of a run on this data plane."""
        return summary(*self.run(kind))

    def run(self, kind: Kind = DataPlane) -> tuple[RunRecord, list[object]]:
        """A run's record, and what the data plane told on the way. Steps whose subject is not there are left out."""
        plane = kind(self.world())
        told: list[object] = []
        links = sorted(plane.topology.resources.links)
        for at, step in sorted(map(timed, self.steps), key=lambda pair: pair[0]):
            plane.advance(at)
            told.append(plane.sample_links(plane.get_link_ids(links), 300).tolist())
            told.append(happens(plane, step))
        record = run_to_completion(plane)
        return record, [*told, []]  # The recorded digests end with an empty list.


def timed(step: Step) -> tuple[int, Step]:
    at = str(step["at"])
    return -parse_duration(at[1:]) if at.startswith("-") else parse_duration(at), step


def happens(plane: DataPlane, step: Step) -> object:
    """One step of a plan; what the data plane tells of it."""
    model = plane.topology.model
    if "begin" in step:
        old, new = model.tasks.get(step["begin"]), f"{step['begin']}x"
        if old is not None and new not in model.tasks:
            last = list(model.nodes.values())[-1]
            add_task(plane, replace(old, name=new, node=last, addresses=dict(old.addresses)))
    elif "control" in step:
        for name, node in model.nodes.items():
            rate = round(step["control"].get(name, 0)) * len(node.tx_resources)
            plane.apply(
                [
                    DataPlaneCommand(
                        CommandKind.BACKGROUND_TRAFFIC,
                        name,
                        plane.now_ps,
                        rate,
                        link=LinkState(direction="sends"),
                    )
                ]
            )
    else:
        change = as_change(step, model)
        if possible(change, plane):
            plane.apply([change])
    return None


def as_change(step: Step, model: Model) -> DataPlaneCommand:
    words = {
        key: value
        for key, value in step.items()
        if key not in ("at", "times") and key not in CommandKind.__members__
    }
    [what] = CommandKind.__members__.keys() & step.keys()
    if "times" in step:
        times = [NEVER_PS if word == "never" else parse_duration(word) for word in step["times"]]
        times += times[-1:] * (len(model.nodes) - len(times))
        words["times_ps"] = np.array(times, np.int64)
    if "due" in step:
        words["at_ps"] = parse_duration(words.pop("due"))
    if "link" in step:
        words["link"] = LinkState(**step["link"])
    known = model.nodes.keys() | model.tasks.keys()
    words["groups"] = tuple(
        tuple(n for n in group if n in known) for group in step.get("groups", ())
    )
    return DataPlaneCommand(CommandKind[what], step[what], **words)


def possible(change: DataPlaneCommand, plane: DataPlane) -> bool:
    """Whether there is somebody to whom this can happen now."""
    world, subject = plane.topology, change.subject
    known = (world.model.nodes, world.model.services, world.model.tasks, world.resources.links)
    if subject and not any(subject in names for names in known):
        return False
    if change.kind == CommandKind.TASK_RESTARTED:
        return (
            subject in world.servers
            and plane.now_ps - world.servers[subject].exited_at_ps >= PAUSE_PS
        )
    if change.kind == CommandKind.BOND_ACTIVE_CABLES:
        cables = world.model.nodes[subject].link_count
        return cables > 1 and change.value >> cables == 0
    return (
        change.kind != CommandKind.ADDRESS_REUSED
        or change.value != AddressHolder.TASK
        or () not in change.groups
    )


def summary(record: RunRecord, told: object = None) -> Summary:
    """What is kept of a run: counts to read, and digests of all else."""
    stations = [(name, *astuple(record.resources[name])[1:]) for name in sorted(record.resources)]
    return {
        "visits": record.events,
        "workloads": {
            name: of_workload(record.workloads[name]) for name in sorted(record.workloads)
        },
        "stations": digest(stations, sorted(record.conntrack_peak.items()), record.simulated_ps),
        "told": digest(told),
    }


def of_workload(found: WorkloadRecord) -> Summary:
    log = found.log
    fates = {
        fate: int(np.sum(log.outcome == number))
        for number, fate in enumerate([*REQUEST_OUTCOMES, "open"])
    }
    fates["open"] = int(np.sum(log.outcome < 0))
    done = log.outcome == 0
    return {
        "fates": {fate: count for fate, count in fates.items() if count},
        "latency_ps": sum((log.finish_ps - log.start_ps)[done].tolist()),
        "digest": digest(
            log.start_ps,
            log.finish_ps,
            log.outcome,
            log.attempts,
            log.response_bytes,
            [sorted((name, ps) for name, ps in split.items() if ps) for split in log.split],
            known_fates(found),
            found.ended_counts,
            found.latency_totals,
            found.histogram,
            found.components_ps,
            found.outage_counts,
            found.completed_in_period,
            found.goodput_bytes_in_period,
            found.jitter_sum_ps,
            found.jitter_count,
        ),
    }


def known_fates(found: WorkloadRecord) -> Any:
    """Without causes that came after these records were made, where nothing failed by them."""
    later = [
        REQUEST_OUTCOMES.index(fate)
        for fate in ("rejected",)
        if not found.outcome_counts[:, REQUEST_OUTCOMES.index(fate)].any()
    ]
    return np.delete(found.outcome_counts, later, axis=1)


def digest(*values: object) -> str:
    """Of numbers, however they are held."""

    def held(value: Any) -> Any:
        return value.tolist() if isinstance(value, (np.ndarray, np.generic)) else sorted(value)

    return hashlib.sha256(json.dumps(values, default=held, sort_keys=True).encode()).hexdigest()[
        :16
    ]


def written() -> Iterator[tuple[str, Case]]:
    """Cases that show one thing each: a scenario, ``steps``, and ``variants`` by other settings."""
    for path in sorted((DATA / "cases").glob("*.yaml")):
        text, _, more = path.read_text(encoding="utf-8").partition("\n---\n")
        plan = yaml.safe_load(more) or {}
        for number, settings in enumerate(plan.get("variants", [{}]), 1):
            yield (
                f"{path.stem}{number if number > 1 else ''}",
                Case(text, plan.get("steps", ()), settings),
            )


def by_chance() -> Iterator[tuple[str, Case]]:
    """What `random_scenarios` once made."""
    for seed, text, steps in json.loads(gzip.decompress(RANDOM.read_bytes())):
        yield f"random-{seed}", Case(text, steps)


@dataclass(frozen=True)
class Swarm:
    """A scenario in which its own faults and operations happen, with what the swarm does about them."""

    read: Callable[[], tuple[Scenario, Model]]

    def summary(self, kind: type[DataPlane] = DataPlane) -> Summary:
        return summary(with_swarm(kind, *self.read(), 3, 1, keep_requests=True))


def swarms() -> Iterator[tuple[str, Swarm]]:
    """Small ones, one kind of trouble each."""
    for name, text in json.loads(gzip.decompress(SWARMS.read_bytes())).items():
        yield f"swarm-{name}", Swarm(partial(read, text))


def read(text: str) -> tuple[Scenario, Model]:
    scenario = load_scenario_text(text, Path(FOLDER.name))
    return scenario, build_model(scenario)


def shipped() -> Iterator[tuple[str, Swarm]]:
    """The shipped scenarios with load."""
    for path in sorted((REPO_ROOT / "scenarios").glob("*.yaml")):
        if path.stem not in REFUSED and "\nload:" in path.read_text(encoding="utf-8"):
            yield f"shipped-{path.stem}", Swarm(partial(shortened, path))


def shortened(path: Path) -> tuple[Scenario, Model]:
    """Where something happens, all of it under little load; else the beginning."""
    scenario = load(path)
    if scenario.has_task_changes:
        scenario = scale_load(scenario, 0.05)
    else:
        length = scenario.duration // 20 if path.stem == "idle-900s" else SECOND_PS // 10
        scenario = scenario.model_copy(update={"duration": length, "warmup": length // 5})
    return scenario, build_model(scenario)


def everything() -> dict[str, Case | Swarm]:
    return dict([*written(), *shipped(), *swarms(), *by_chance()])


def results() -> dict[str, Summary]:
    found: dict[str, Summary] = json.loads(RESULTS.read_text(encoding="utf-8"))
    return found


def write(found: Mapping[str, Summary]) -> None:
    """A line for each run."""
    lines = (
        f"{json.dumps(name)}: {json.dumps(found[name], separators=(',', ':'))}" for name in found
    )
    RESULTS.write_text("{\n" + ",\n".join(lines) + "\n}\n", encoding="utf-8")


if __name__ == "__main__":
    write({name: case.summary() for name, case in everything().items()})
