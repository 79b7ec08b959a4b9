"""Loads, runs and summarizes the regression cases in `tests/data/dataplane`.

After an intended change to the model, record all results again:

    python -m tests.simulation.dataplane.recorded_runs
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
from netsim.results.records.latency_components import LatencyComponent
from netsim.results.records.run_record import REQUEST_OUTCOMES, RunRecord, WorkloadRecord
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
from tests.simulation.dataplane.late_tasks import create_task_like
from tests.simulation.dataplane.planes import run_to_completion
from tests.simulation.dataplane.random_scenarios import Step
from tools.examples import EXAMPLE_FILES

DATA_DIR = REPO_ROOT / "tests/data/dataplane"
RESULTS_PATH = DATA_DIR / "results.json"
RANDOM_CASES_PATH = DATA_DIR / "random.json.gz"
SWARM_CASES_PATH = DATA_DIR / "swarms.json.gz"
#: Example scenarios that demonstrate a failed deployment.
UNDEPLOYABLE_SCENARIOS = ("address-exhaustion", "mtu-blackhole")
#: The time that must pass between a container's exit and its restart.
MIN_RESTART_DELAY_PS = 100 * 10**9
#: Lives as long as the process, because profiles are read again when a swarm creates tasks.
SCENARIO_DIR = tempfile.TemporaryDirectory()

RunSummary = dict[str, Any]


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
        """Run the case and return the summary that is compared with the recording."""
        return summarize_run(*self.run(engine))

    def run(self, engine: str = "fast") -> tuple[RunRecord, list[object]]:
        """Run the case and return its record and the link samples taken before each step."""
        plane = DataPlane(self.build_topology(), None, create_interpreter(engine))
        samples: list[object] = []
        links = sorted(plane.topology.resources.links)
        for at_ps, step in sorted(map(parse_step_time, self.steps), key=lambda pair: pair[0]):
            plane.advance(at_ps)
            samples.append(plane.sample_link_queues(plane.get_link_ids(links), 300).tolist())
            apply_step(plane, step)
            samples.append(None)  # The recorded digests have this placeholder for each step.
        record = run_to_completion(plane)
        return record, [*samples, []]  # The recorded digests end with an empty list.


def parse_step_time(step: Step) -> tuple[int, Step]:
    """Return a step's time in picoseconds, which is negative in the warm-up, and the step."""
    at = str(step["at"])
    return -parse_duration(at[1:]) if at.startswith("-") else parse_duration(at), step


def apply_step(plane: DataPlane, step: Step) -> None:
    """Apply a step, unless its subject does not exist or the command is invalid now."""
    model = plane.topology.model
    if "begin" in step:
        old, new = model.tasks.get(step["begin"]), f"{step['begin']}x"
        if old is not None and new not in model.tasks:
            # In the recorded runs, the task sends its share of the load but does not listen.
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
    topology, subject = plane.topology, command.subject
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


def summarize_run(record: RunRecord, samples: object = None) -> RunSummary:
    """Reduce a run to a few readable counts and digests of everything else."""
    resources = [(name, *astuple(record.resources[name])[1:]) for name in sorted(record.resources)]
    return {
        "events": record.events,
        "workloads": {
            name: summarize_workload(record.workloads[name]) for name in sorted(record.workloads)
        },
        "resources_digest": compute_digest(
            resources, sorted(record.conntrack_peak.items()), record.simulated_ps
        ),
        "samples_digest": compute_digest(samples),
    }


def summarize_workload(workload: WorkloadRecord) -> RunSummary:
    log = workload.log
    counts = {
        outcome: int(np.sum(log.outcome == number))
        for number, outcome in enumerate([*REQUEST_OUTCOMES, "open"])
    }
    counts["open"] = int(np.sum(log.outcome < 0))
    is_completed = log.outcome == 0
    return {
        "outcomes": {outcome: count for outcome, count in counts.items() if count},
        "latency_ps": sum((log.finish_ps - log.start_ps)[is_completed].tolist()),
        "digest": compute_digest(
            log.start_ps,
            log.finish_ps,
            log.outcome,
            log.attempts,
            log.response_bytes,
            [sorted((name, ps) for name, ps in split.items() if ps) for split in log.split],
            trim_outcome_counts(workload),
            workload.request_totals_by_end_slice,
            workload.latency_sum_and_max_by_start_slice,
            workload.histogram,
            # The recorded digests lack this column. The splits above include it.
            np.delete(
                workload.components_ps,
                (LatencyComponent.VPN, LatencyComponent.QUEUE_THREADS),
                axis=1,
            ),
            workload.started_and_failed_by_outage_bucket,
            workload.completed_in_measured_period,
            workload.goodput_bytes_in_period,
            workload.jitter_sum_ps,
            workload.jitter_count,
        ),
    }


def trim_outcome_counts(workload: WorkloadRecord) -> Any:
    """Drop the newer outcomes if they are empty, because the recorded digests lack them."""
    unused_columns = [
        REQUEST_OUTCOMES.index(outcome)
        for outcome in ("rejected", "rate_limit", "concurrency_limit", "server_error")
        if not workload.outcome_counts_by_start_slice[:, REQUEST_OUTCOMES.index(outcome)].any()
    ]
    return np.delete(workload.outcome_counts_by_start_slice, unused_columns, axis=1)


def compute_digest(*values: object) -> str:
    """Return a short hash of the values that does not depend on their NumPy types."""

    def to_list(value: Any) -> Any:
        return value.tolist() if isinstance(value, (np.ndarray, np.generic)) else sorted(value)

    return hashlib.sha256(json.dumps(values, default=to_list, sort_keys=True).encode()).hexdigest()[
        :16
    ]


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
        """Run the case and return the summary that is compared with the recording."""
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


def load_recorded_results() -> dict[str, RunSummary]:
    summaries: dict[str, RunSummary] = json.loads(RESULTS_PATH.read_text(encoding="utf-8"))
    return summaries


def write_recorded_results(summaries: Mapping[str, RunSummary]) -> None:
    """Write the results file with one line for each case."""
    lines = (
        f"{json.dumps(name)}: {json.dumps(summaries[name], separators=(',', ':'))}"
        for name in summaries
    )
    RESULTS_PATH.write_text("{\n" + ",\n".join(lines) + "\n}\n", encoding="utf-8")


if __name__ == "__main__":
    write_recorded_results(
        {name: case.run_and_summarize() for name, case in load_all_cases().items()}
    )
