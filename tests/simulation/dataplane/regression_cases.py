"""Loads and runs the regression cases: those in `tests/data/dataplane`, and the examples.

No results are stored. The tests compare the engines with each other, and `tests.compare_commit`
compares two commits.
"""

from __future__ import annotations

import fnmatch
import gzip
import json
import sys
import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path

import numpy as np
import yaml

from netsim.analysis.inputs.loading import load
from netsim.core.units import parse_duration
from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.scenario import Scenario
from netsim.scenario.load_factor import scale_scenario_load
from netsim.simulation.dataplane.commands import (
    CommandKind,
    DataPlaneCommand,
    LinkState,
    ReusedIpAddressOwner,
)
from netsim.simulation.dataplane.engine import DataPlane, create_interpreter
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.run import simulate
from tests.helpers import REPO_ROOT, SECOND_PS, load_scenario_text
from tests.run_summary import RunSummary, summarize_run
from tests.simulation.dataplane.late_tasks import create_task_like
from tests.simulation.dataplane.planes import run_to_completion
from tests.simulation.dataplane.random_scenarios import Step
from tools.examples import EXAMPLE_FILES

DATA_DIR = REPO_ROOT / "tests/data/dataplane"
RANDOM_CASES_PATH = DATA_DIR / "random.json.gz"
SWARM_CASES_PATH = DATA_DIR / "swarms.json.gz"
#: Example scenarios that demonstrate a failed deployment.
UNDEPLOYABLE_SCENARIOS = ("address-exhaustion", "mtu-blackhole")
#: The time that must pass between a container's exit and its restart.
MIN_RESTART_DELAY_PS = 100 * 10**9
#: Lives as long as the process, because profiles are read again when a swarm creates tasks.
SCENARIO_DIR = tempfile.TemporaryDirectory()


@dataclass(frozen=True)
class ScriptedCase:
    """A scenario without a control plane, and the steps that are applied to its data plane.

    Each step has a time, `at`, and one of these keys:

    - The name of a `CommandKind`, whose value is the subject. Other keys are fields of
      `DataPlaneCommand`. `times` lists each node's effective time, and its last entry applies
      to all remaining nodes. `due` is the command's `at_ps` as a duration.
    - `begin`: start a copy of this task, with "x" appended to its name.
    - `control`: the control traffic on each node's NIC, in bit/s.
    """

    text: str
    steps: Sequence[Step] = ()
    settings: Mapping[str, object] = field(default_factory=dict)

    def build_topology(self) -> Topology:
        """Build the topology. Raises `ModelError` if the tasks cannot be deployed."""
        scenario = load_scenario_text(self.text, Path(SCENARIO_DIR.name), self.settings)
        scenario.ignore_limits()
        return Topology(scenario, build_model(scenario), scenario.seed, 1, keep_requests=True)

    def run_and_summarize(self, engine: str = "fast") -> RunSummary:
        """Run the case, and summarize its record and the link samples taken before each step."""
        plane = DataPlane(self.build_topology(), None, create_interpreter(engine))
        samples: list[object] = []
        links = sorted(plane.topology.resources.links)
        for at_ps, step in sorted(map(parse_step_time, self.steps), key=lambda pair: pair[0]):
            plane.advance(at_ps)
            samples.append(plane.sample_link_queues(plane.get_link_ids(links), 300).copy())
            apply_step(plane, step)
        return summarize_run(run_to_completion(plane)) | summarize_run({"link_samples": samples})


def parse_step_time(step: Step) -> tuple[int, Step]:
    """Return a step's time in picoseconds, which is negative in the warm-up, and the step."""
    at = str(step["at"])
    return -parse_duration(at[1:]) if at.startswith("-") else parse_duration(at), step


def apply_step(plane: DataPlane, step: Step) -> None:
    """Apply a step, unless its subject does not exist or the command is invalid now."""
    model = plane.topology.model
    if "begin" in step:
        old = model.tasks.get(step["begin"])
        new = f"{step['begin']}x"
        if old is not None and new not in model.tasks:
            # The task sends its share of the load but does not listen.
            create_task_like(plane, old.name, new, list(model.nodes)[-1])
            plane.memory.builder.workload_sources.activate_task_clients(new)
            plane.memory.copy_builder_changes_to_tables()
    elif "control" in step:
        for name, node in model.nodes.items():
            rate_bps = round(step["control"].get(name, 0)) * len(node.tx_queue_names_per_link)
            plane.apply(
                [
                    DataPlaneCommand(
                        CommandKind.BACKGROUND_TRAFFIC,
                        name,
                        plane.now_ps,
                        rate_bps,
                        link=LinkState(direction="sends"),
                    )
                ]
            )
    else:
        command = build_command(step, model)
        if can_apply(command, plane):
            plane.apply(split_by_node_times(command, step, len(model.nodes)))


def split_by_node_times(
    command: DataPlaneCommand, step: Step, node_count: int
) -> list[DataPlaneCommand]:
    """Return one copy of a command for each of the times at which nodes learn of it."""
    if "times" not in step:
        return [command]
    times = np.array([*step["times"], *step["times"][-1:] * node_count][:node_count])
    return [
        replace(command, at_ps=parse_duration(text), nodes=np.flatnonzero(times == text))
        for text in dict.fromkeys(times.tolist())
        if text != "never"
    ]


def build_command(step: Step, model: Model) -> DataPlaneCommand:
    fields = {
        key: value
        for key, value in step.items()
        if key not in ("at", "times") and key not in CommandKind.__members__
    }
    [kind] = CommandKind.__members__.keys() & step.keys()
    if "due" in step:
        fields["at_ps"] = parse_duration(fields.pop("due"))
    if "link" in step:
        fields["link"] = LinkState(**step["link"])
    known_names = model.nodes.keys() | model.tasks.keys()
    fields["groups"] = tuple(
        tuple(name for name in group if name in known_names) for group in step.get("groups", ())
    )
    return DataPlaneCommand(CommandKind[kind], step[kind], **fields)


def can_apply(command: DataPlaneCommand, plane: DataPlane) -> bool:
    """Return whether the command's subject exists and is in a state that allows the command."""
    topology = plane.topology
    subject = command.subject
    known = (
        topology.model.nodes,
        topology.model.services,
        topology.model.tasks,
        topology.resources.links,
    )
    if subject and not any(subject in names for names in known):
        return False
    if command.kind == CommandKind.TASK_RESTARTED:
        return (
            subject in topology.servers
            and plane.now_ps - topology.servers[subject].exited_at_ps >= MIN_RESTART_DELAY_PS
        )
    if command.kind == CommandKind.BOND_ACTIVE_CABLES:
        cables = topology.model.nodes[subject].link_count
        return cables > 1 and command.value >> cables == 0
    return (
        command.kind != CommandKind.ADDRESS_REUSED
        or command.value != ReusedIpAddressOwner.TASK
        or () not in command.groups
    )


def iter_handwritten_cases() -> Iterator[tuple[str, ScriptedCase]]:
    """Yield the cases in `cases/`. A second YAML document can list `steps` and `variants`."""
    for path in sorted((DATA_DIR / "cases").glob("*.yaml")):
        text, _, plan_yaml = path.read_text(encoding="utf-8").partition("\n---\n")
        plan = yaml.safe_load(plan_yaml) or {}
        for number, settings in enumerate(plan.get("variants", [{}]), 1):
            yield (
                f"{path.stem}{number if number > 1 else ''}",
                ScriptedCase(text, plan.get("steps", ()), settings),
            )


def iter_random_cases() -> Iterator[tuple[str, ScriptedCase]]:
    """Yield the stored cases that `random_scenarios` generated."""
    for seed, text, steps in json.loads(gzip.decompress(RANDOM_CASES_PATH.read_bytes())):
        yield f"random-{seed}", ScriptedCase(text, steps)


@dataclass(frozen=True)
class SwarmCase:
    """A scenario that runs with the control plane, which reacts to its faults and operations."""

    load_inputs: Callable[[], tuple[Scenario, Model]]

    def run_and_summarize(self, engine: str = "fast") -> RunSummary:
        """Run the case, and summarize its record."""
        return summarize_run(simulate(*self.load_inputs(), 3, 1, engine=engine, keep_requests=True))


def iter_swarm_cases() -> Iterator[tuple[str, SwarmCase]]:
    """Yield small swarms with one kind of fault or operation each."""
    for name, text in json.loads(gzip.decompress(SWARM_CASES_PATH.read_bytes())).items():
        yield f"swarm-{name}", SwarmCase(partial(build_scenario_and_model, text))


def build_scenario_and_model(text: str) -> tuple[Scenario, Model]:
    scenario = load_scenario_text(text, Path(SCENARIO_DIR.name))
    return scenario, build_model(scenario)


def iter_shipped_cases() -> Iterator[tuple[str, SwarmCase]]:
    """Yield the example scenarios that have a workload."""
    for path in EXAMPLE_FILES.values():
        if path.stem not in UNDEPLOYABLE_SCENARIOS and "\nload:" in path.read_text(
            encoding="utf-8"
        ):
            yield f"shipped-{path.stem}", SwarmCase(partial(load_shortened_scenario, path))


def load_shortened_scenario(path: Path) -> tuple[Scenario, Model]:
    """Load a cheap version of a scenario: at 5% load if its tasks change, else only its start."""
    scenario = load(path)
    if scenario.has_task_changes:
        scenario = scale_scenario_load(scenario, 0.05)
    else:
        duration_ps = scenario.duration // 20 if path.stem == "idle-900s" else SECOND_PS // 10
        scenario = scenario.model_copy(update={"duration": duration_ps, "warmup": duration_ps // 5})
    return scenario, build_model(scenario)


def load_all_cases() -> dict[str, ScriptedCase | SwarmCase]:
    return dict(
        [
            *iter_handwritten_cases(),
            *iter_shipped_cases(),
            *iter_swarm_cases(),
            *iter_random_cases(),
        ]
    )


def print_summaries(patterns: Sequence[str]) -> None:
    """Print a line of JSON for each case whose name matches one of the shell patterns."""
    cases = load_all_cases()
    if unknown := [pattern for pattern in patterns if not fnmatch.filter(cases, pattern)]:
        sys.exit(f"no case matches {', '.join(unknown)}. The cases are: {', '.join(cases)}")
    for name, case in cases.items():
        if any(fnmatch.fnmatch(name, pattern) for pattern in patterns):
            print(json.dumps([name, case.run_and_summarize()]), flush=True)


if __name__ == "__main__":
    print_summaries(sys.argv[1:])
