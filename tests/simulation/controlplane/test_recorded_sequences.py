"""Replays the random commands that `validation.swarm_lab.orchestration` sent to Docker 28.5.2."""

import json
from pathlib import Path
from typing import Any

import pytest

from netsim.core.time_units import PS_PER_S
from netsim.simulation.controlplane.managers.store import TaskState
from tests.simulation.controlplane.swarms import disable_gossip, scenario_yaml, swarm_from_yaml

RECORDING = Path(__file__).parents[2] / "data/orchestration/sequences.jsonl"
SEQUENCES = [json.loads(line) for line in RECORDING.read_text().splitlines()]


def replay(sequence: dict[str, Any]) -> list[list[object]]:
    """Return the number of running tasks and the update state after each step."""
    steps = sequence["steps"]
    operations = [x | {"at": f"{at_s}s"} for at_s, x, *_ in steps if "exit" not in x]
    body = f"services: {json.dumps({'app': sequence['service'] | {'networks': []}})}\n"
    body += f"operations: {json.dumps(operations)}"
    swarm = disable_gossip(swarm_from_yaml(scenario_yaml(body, 1, 1, "1h", "0s")))
    service = swarm.store.services["app"]
    observed = []
    ends_s = [*(step[0] for step in steps[1:]), steps[-1][0] + 10]
    for (_, command, *_), end_s in zip(steps, ends_s, strict=True):
        if "exit" in command and service.running_tasks:
            first = min(service.running_tasks, key=lambda task: task.slot)
            swarm.agents.kill_task(first, (TaskState.COMPLETE, TaskState.FAILED)[command["exit"]])
        swarm.env.run_until_ps(round((end_s - 0.01) * PS_PER_S))
        running = sum(task.state == TaskState.RUNNING for task in service.tasks)
        observed.append([running, service.update_state])
    return observed


@pytest.mark.parametrize("sequence", SEQUENCES, ids=lambda each: each["name"])
def test_running_tasks_and_update_state_match_real_swarm(sequence: dict[str, Any]) -> None:
    assert replay(sequence) == [step[2:] for step in sequence["steps"]]
