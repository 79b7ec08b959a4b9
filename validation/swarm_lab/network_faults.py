r"""Measures how a real swarm reacts to network faults, and appends a line of JSON per trial.

Usage:

    python -m validation.swarm_lab.network_faults rack --nodes 100 --managers 3 --out trials.jsonl \
        --log '/run/lab/n{}/log' --socket '/run/lab/n{}/docker.sock' \
        --link-command 'ip -n switch link set p{} {}'

Each node is a Docker daemon in a network namespace, and the first nodes are the managers. The swarm
must run a service named `web`. The cases are:

- gossip: disconnect a worker and time its removal from the gossip cluster on each node.
- rack: disconnect `--victims` workers at once.
- leader: disconnect the leader, which also runs tasks.
- quorum: disconnect all managers but one for 40 s.
- blink: disconnect a worker for `--down-s`, less than the heartbeat grace period.

A connected manager is polled every 50 ms. Elections and gossip membership are read from the daemon
logs. Times are seconds since the last link went down, or came up if the key ends in
`after_plugging`. An event that was not observed in time is null.

Requires root. With more than about 30 nodes, raise `net.ipv4.neigh.default.gc_thresh3`, because all
namespaces share the neighbor table.
"""

from __future__ import annotations

import argparse
import json
import random
import re
import shlex
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator
from datetime import UTC, datetime
from itertools import chain
from pathlib import Path
from typing import Any

import docker
import docker.errors
import requests

POLL_INTERVAL_S = 0.05
ELECTED_PATTERN = r"became leader at term"
LEFT_PATTERN, JOINED_PATTERN = r"/{}, left gossip cluster", r"/{}, joined gossip cluster"
LOG_LINE_PATTERN = re.compile(r'time="([^"]+)" .*msg="(.*)"')


def parse_timestamp_s(text: str) -> float:
    """Convert a timestamp in a dockerd log to Unix time."""
    whole, _, rest = text.removesuffix("Z").partition(".")
    return datetime.fromisoformat(whole).replace(tzinfo=UTC).timestamp() + float(
        "0." + (rest or "0")
    )


class SwarmUnderTest:
    """An existing swarm whose nodes are numbered from 1, queried through one manager."""

    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.nodes = range(1, options.nodes + 1)
        self.managers = range(1, options.managers + 1)
        swarm_info = {n: self.connect(n, 30).info()["Swarm"] for n in self.nodes}
        self.node_number_by_id = {swarm["NodeID"]: n for n, swarm in swarm_info.items()}
        self.addresses = {n: swarm["NodeAddr"] for n, swarm in swarm_info.items()}
        self.previous_victims: set[int] = set()
        self.select_manager(1)

    def connect(self, number: int, timeout_s: float) -> docker.DockerClient:
        """Return an API client for a node."""
        socket = self.options.socket.format(number)
        return docker.DockerClient(base_url=f"unix://{socket}", timeout=timeout_s)

    def select_manager(self, number: int) -> None:
        """Send all further queries to this manager."""
        self.manager_client = self.connect(number, 3)

    def set_link_state(self, numbers: Iterable[int], state: str) -> float:
        """Set the links of the nodes `up` or `down`, and return the Unix time afterward."""
        for number in numbers:
            subprocess.run(shlex.split(self.options.link_command.format(number, state)), check=True)
        return time.time()

    def get_node_states(self) -> dict[int, str]:
        """Return the state of each node, such as `ready`, `down` or `unknown`."""
        return {
            self.node_number_by_id[n.id]: n.attrs["Status"]["State"]
            for n in self.manager_client.nodes.list()
        }

    def find_leader(self) -> int:
        """Return the number of the leader. Raises LookupError if there is none."""
        for node in self.manager_client.nodes.list():
            if node.attrs.get("ManagerStatus", {}).get("Leader"):
                return self.node_number_by_id[node.id]
        raise LookupError("no leader")

    def list_task_nodes(self) -> list[int]:
        """Return the node number of each running task of `web`."""
        tasks = self.manager_client.services.get("web").tasks(filters={"desired-state": "running"})
        return [
            self.node_number_by_id[t["NodeID"]] for t in tasks if t["Status"]["State"] == "running"
        ]

    def get_replica_count(self) -> int:
        """Return the desired number of replicas of `web`."""
        return int(
            self.manager_client.services.get("web").attrs["Spec"]["Mode"]["Replicated"]["Replicas"]
        )

    def is_converged(self) -> bool:
        """Return True if all nodes are ready and all replicas are running."""
        return len(self.list_task_nodes()) == self.get_replica_count() and set(
            self.get_node_states().values()
        ) == {"ready"}

    def get_log_sizes(self) -> dict[int, int]:
        """Return the current size of each daemon log in bytes."""
        return {n: self.get_log_path(n).stat().st_size for n in self.nodes}

    def get_log_path(self, number: int) -> Path:
        """Return the path of a node's daemon log."""
        return Path(self.options.get_log_path.format(number))

    def search_logs(
        self, numbers: Iterable[int], pattern: str, after_s: float, log_sizes: dict[int, int]
    ) -> list[list[float]]:
        """Return, per node, the times from `after_s` on at which it logged a matching message."""
        return [
            sorted(
                time_s for time_s in self.search_log(n, pattern, log_sizes[n]) if time_s >= after_s
            )
            for n in numbers
        ]

    def search_log(self, number: int, pattern: str, log_size: int) -> Iterator[float]:
        """Yield the times of matching messages in a log, starting at offset `log_size`."""
        with self.get_log_path(number).open(encoding="utf-8", errors="replace") as lines:
            lines.seek(log_size)
            for match in filter(None, map(LOG_LINE_PATTERN.match, lines)):
                if re.search(pattern, match[2]):
                    yield parse_timestamp_s(match[1])

    def list_election_times(self, after_s: float, log_sizes: dict[int, int]) -> list[float]:
        """Return the times from `after_s` on at which a manager became the leader."""
        return sorted(
            chain.from_iterable(
                self.search_logs(self.managers, ELECTED_PATTERN, after_s, log_sizes)
            )
        )

    def list_workers(self) -> list[int]:
        """Return the numbers of the worker nodes."""
        return [n for n in self.nodes if n not in self.managers]


def wait_until(condition: Callable[[], bool], timeout_s: float) -> float | None:
    """Poll until the condition is true. Return the Unix time, or None after a timeout."""
    deadline_s = time.time() + timeout_s
    while time.time() < deadline_s:
        try:
            if condition():
                return time.time()
        except (docker.errors.DockerException, requests.RequestException, LookupError):
            # Queries fail while there is no leader, or while a new leader does not know the node
            # yet.
            pass
        time.sleep(POLL_INTERVAL_S)
    return None


def get_elapsed_s(start_s: float, time_s: float | None) -> float | None:
    """Return the seconds from `start_s` to `time_s`, or None if `time_s` is None."""
    return None if time_s is None else round(time_s - start_s, 3)


def measure_gossip_removal(lab: SwarmUnderTest, rng: random.Random) -> dict[str, Any]:
    """Disconnect a worker and time when the other nodes remove it and add it again."""
    victim = rng.choice([n for n in lab.list_workers() if n not in lab.previous_victims])
    lab.previous_victims.add(victim)
    others = [n for n in lab.nodes if n != victim]
    address = re.escape(lab.addresses[victim])
    sizes = lab.get_log_sizes()
    start_s = lab.set_link_state([victim], "down")
    time.sleep(lab.options.down_s)
    reconnected_s = lab.set_link_state([victim], "up")
    time.sleep(lab.options.down_s)
    left = [
        times[0] if times else None
        for times in lab.search_logs(others, LEFT_PATTERN.format(address), start_s, sizes)
    ]
    joined = lab.search_logs(others, JOINED_PATTERN.format(address), reconnected_s, sizes)
    gone = sorted(
        get_elapsed_s(start_s, time_s)
        for time_s in left
        if time_s is not None and time_s < reconnected_s
    )
    back = sorted(get_elapsed_s(reconnected_s, times[0]) for times in joined if times)
    return {"victim": victim, "rows_gone_s": gone, "rows_back_s": back[:1] + back[-1:]}


def measure_rack_failure(lab: SwarmUnderTest, rng: random.Random) -> dict[str, Any]:
    """Disconnect several workers and time their detection and the replacement of their tasks."""
    victims = sorted(rng.sample(lab.list_workers(), lab.options.victims))
    victim_task_count = sum(n in victims for n in lab.list_task_nodes())
    start_s = lab.set_link_state(victims, "down")
    down: dict[int, float] = {}

    def are_all_down() -> bool:
        states = lab.get_node_states()
        for n in victims:
            if states[n] == "down":
                down.setdefault(n, time.time())
        return len(down) == len(victims)

    wait_until(are_all_down, 60)
    restored = wait_until(
        lambda: sum(n not in victims for n in lab.list_task_nodes()) == lab.get_replica_count(), 90
    )
    time.sleep(2)
    reconnected_s = lab.set_link_state(victims, "up")
    back = wait_until(lambda: set(lab.get_node_states().values()) == {"ready"}, 90)
    return {
        "victims": len(victims),
        "victim_tasks": victim_task_count,
        "node_down_s": sorted(get_elapsed_s(start_s, time_s) for time_s in down.values()),
        "replicas_restored_s": get_elapsed_s(start_s, restored),
        "all_back_s_after_plugging": get_elapsed_s(reconnected_s, back),
    }


def measure_leader_failure(lab: SwarmUnderTest, rng: random.Random) -> dict[str, Any]:
    """Disconnect the leader and time the election, task replacement and its return."""
    lost = lab.find_leader()
    victim_task_count = lab.list_task_nodes().count(lost)
    lab.select_manager(rng.choice([n for n in lab.managers if n != lost]))
    sizes = lab.get_log_sizes()
    start_s = lab.set_link_state([lost], "down")
    down = wait_until(lambda: lab.get_node_states()[lost] == "down", 120)
    restored = wait_until(
        lambda: sum(n != lost for n in lab.list_task_nodes()) == lab.get_replica_count(), 120
    )
    time.sleep(2)
    reconnected_s = lab.set_link_state([lost], "up")
    back = wait_until(lambda: lab.get_node_states()[lost] == "ready", 90)
    election_times_s = lab.list_election_times(start_s, sizes)
    return {
        "victim_tasks": victim_task_count,
        "leader_elected_s": get_elapsed_s(
            start_s, election_times_s[0] if election_times_s else None
        ),
        "elections": len(election_times_s),
        "node_down_s": get_elapsed_s(start_s, down),
        "replicas_restored_s": get_elapsed_s(start_s, restored),
        "node_back_s_after_plugging": get_elapsed_s(reconnected_s, back),
    }


def measure_quorum_loss(lab: SwarmUnderTest, rng: random.Random) -> dict[str, Any]:
    """Break the quorum for 40 s and time the recovery."""
    survivor = rng.choice(list(lab.managers))
    old_leader = lab.find_leader()
    victims = [n for n in lab.managers if n != survivor]
    sizes = lab.get_log_sizes()
    lab.set_link_state(victims, "down")
    time.sleep(40)
    reconnected_s = lab.set_link_state(victims, "up")
    lab.select_manager(survivor)
    responsive_s = wait_until(lambda: bool(lab.find_leader()), 120)
    settled = wait_until(lab.is_converged, 180)
    time.sleep(10)
    election_times_s = lab.list_election_times(reconnected_s, sizes)
    return {
        "kept_leader": survivor == old_leader,
        "leader_elected_s_after_plugging": get_elapsed_s(
            reconnected_s, election_times_s[0] if election_times_s else None
        ),
        "last_elected_s_after_plugging": get_elapsed_s(
            reconnected_s, election_times_s[-1] if election_times_s else None
        ),
        "answers_s_after_plugging": get_elapsed_s(reconnected_s, responsive_s),
        "settled_s_after_plugging": get_elapsed_s(reconnected_s, settled),
    }


def measure_brief_outage(lab: SwarmUnderTest, rng: random.Random) -> dict[str, Any]:
    """Disconnect a worker briefly and record whether the managers mark it as down."""
    victim = rng.choice(lab.list_workers())
    start_s = lab.set_link_state([victim], "down")
    down = wait_until(lambda: lab.get_node_states()[victim] == "down", lab.options.down_s)
    lab.set_link_state([victim], "up")
    later = wait_until(lambda: lab.get_node_states()[victim] == "down", 25)
    return {"down_s": lab.options.down_s, "node_down_s": get_elapsed_s(start_s, down or later)}


TRIAL_BY_CASE = {
    "gossip": measure_gossip_removal,
    "rack": measure_rack_failure,
    "leader": measure_leader_failure,
    "quorum": measure_quorum_loss,
    "blink": measure_brief_outage,
}


def main() -> None:
    """Run the trials of one case."""
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("case", choices=TRIAL_BY_CASE)
    parser.add_argument("--log", required=True, help="daemon log; {} is the node number")
    parser.add_argument("--socket", required=True, help="Docker socket; {} is the node number")
    parser.add_argument(
        "--link-command", required=True, help="command that sets the link of node {} to state {}"
    )
    parser.add_argument("--nodes", type=int, required=True)
    parser.add_argument("--managers", type=int, default=3)
    parser.add_argument("--victims", type=int, default=10)
    parser.add_argument("--down-s", type=float, default=8.0)
    parser.add_argument("--trials", type=int, default=5)
    parser.add_argument("--rest-s", type=float, default=15.0, help="pause between trials")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--out", type=Path, required=True)
    options = parser.parse_args()
    lab = SwarmUnderTest(options)
    rng = random.Random(options.seed)
    with options.out.open("a", encoding="utf-8") as out:
        for number in range(options.trials):
            wait_until(lab.is_converged, 240)
            time.sleep(options.rest_s)
            load = float(Path("/proc/loadavg").read_text().split()[0])
            trial_info = {
                "case": options.case,
                "trial": number,
                "nodes": options.nodes,
                "managers": options.managers,
                "loadavg": load,
            }
            print(
                json.dumps(trial_info | TRIAL_BY_CASE[options.case](lab, rng)), file=out, flush=True
            )


if __name__ == "__main__":
    main()
