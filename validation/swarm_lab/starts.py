"""Measures how long the slow guests take to start a task, which a scenario has to state."""

from __future__ import annotations

import json
import time
from collections.abc import Iterator
from datetime import datetime

from validation.swarm_lab.lab import Lab, run_script, wait_until

#: Programs have this long after the last start to log that they are ready.
LOG_WAIT_S = 7


def describe_starts(lab: Lab, service: str) -> Iterator[str]:
    """Update a service without load, and yield a timeline of Docker's events and the new logs.

    The time from `kill` to the next `start` gives the `speed` of the host profile. The time from
    `start` to the program's log lines gives its `startup_time` and `listens_after`.
    """
    since_s = time.time()
    wait_until(lab.start_update(service), f"the update of {service}")
    time.sleep(LOG_WAIT_S)
    timeline = []
    for node in lab.addresses:
        period = ("--since", since_s, "--until", time.time(), "--filter", "type=container")
        lines = run_script("docker", node, "events", *period, "--format", "json").splitlines()
        timeline += [(x["timeNano"] / 1e9, node, x["Action"]) for x in map(json.loads, lines)]
    for task in lab.list_running_tasks():
        if task["service"] == service:
            container = task["Status"]["ContainerStatus"]["ContainerID"]
            for line in lab.connect(task["node"]).logs(container, timestamps=True).splitlines():
                stamp, _, text = line.decode().partition(" ")
                timeline.append((datetime.fromisoformat(stamp).timestamp(), task["node"], text))
    for time_s, node, text in sorted(timeline):
        yield f"{service} {time_s - since_s:5.1f} s  node-{node}  {text}"
