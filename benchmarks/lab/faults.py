"""Measures what a real swarm's managers do about a fault, and writes it down: one JSON line a trial.

    python benchmarks/lab/faults.py rack --log '/run/lab/n{}/log' --socket '/run/lab/n{}/docker.sock' \
        --cable 'ip -n switch link set p{} {}' --nodes 100 --managers 3 --trials 5 --out trials.jsonl

Each node is a network namespace and a Docker engine in it; the first ones are the managers. A service ``web`` runs on
them. The cases:

gossip   the cable of a worker is pulled that no trial had before; when all others took it out of their gossip cluster
rack     the cables of ``--victims`` workers are pulled at once
leader   the leader's cable is pulled; it has tasks like any other node
quorum   the cables of all managers but one (the leader among them or not) are pulled for 40 s and plugged in again
blink    a worker's cable is pulled for ``--down-s``, shorter than the grace of its heartbeats

What managers say is asked every 50 ms of one that is not a victim; leaders and the members of the gossip cluster are read
from the daemons' own logs afterwards. Times are seconds after the last cable was pulled (or plugged in, where the name says
so); null where something was not seen within the time. Needs root and the Python package docker.

More than about 30 nodes on one machine need a larger neighbour table (``net.ipv4.neigh.default.gc_thresh3``): all network
namespaces share it.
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

POLL_S = 0.05
LEADER = r"became leader at term"
LEFT, JOINED = r"/{}, left gossip cluster", r"/{}, joined gossip cluster"
LINE = re.compile(r'time="([^"]+)" .*msg="(.*)"')


def moment(text: str) -> float:
    """Seconds since the epoch of a time that dockerd wrote."""
    whole, _, rest = text.removesuffix("Z").partition(".")
    return datetime.fromisoformat(whole).replace(tzinfo=UTC).timestamp() + float(
        "0." + (rest or "0")
    )


class Lab:
    """A swarm of network namespaces, asked through one manager at a time."""

    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.nodes = range(1, options.nodes + 1)
        self.managers = range(1, options.managers + 1)
        told = {n: self.client(n, 30).info()["Swarm"] for n in self.nodes}
        self.numbers = {swarm["NodeID"]: n for n, swarm in told.items()}
        self.addresses = {n: swarm["NodeAddr"] for n, swarm in told.items()}
        self.had: set[int] = set()
        self.ask(1)

    def client(self, number: int, timeout_s: float) -> docker.DockerClient:
        socket = self.options.socket.format(number)
        return docker.DockerClient(base_url=f"unix://{socket}", timeout=timeout_s)

    def ask(self, number: int) -> None:
        """From now on the manager with this number is asked."""
        self.asked = self.client(number, 3)

    def pull(self, numbers: Iterable[int], state: str) -> float:
        """Sets cables down or up; when the last one was done."""
        for number in numbers:
            subprocess.run(shlex.split(self.options.cable.format(number, state)), check=True)
        return time.time()

    def states(self) -> dict[int, str]:
        """Of each node, by its number: ready, down, unknown ..."""
        return {self.numbers[n.id]: n.attrs["Status"]["State"] for n in self.asked.nodes.list()}

    def leader(self) -> int:
        for node in self.asked.nodes.list():
            if node.attrs.get("ManagerStatus", {}).get("Leader"):
                return self.numbers[node.id]
        raise LookupError("no leader")

    def running(self) -> list[int]:
        """On which nodes tasks run that shall run."""
        tasks = self.asked.services.get("web").tasks(filters={"desired-state": "running"})
        return [self.numbers[t["NodeID"]] for t in tasks if t["Status"]["State"] == "running"]

    def replicas(self) -> int:
        return int(self.asked.services.get("web").attrs["Spec"]["Mode"]["Replicated"]["Replicas"])

    def settled(self) -> bool:
        return len(self.running()) == self.replicas() and set(self.states().values()) == {"ready"}

    def log_sizes(self) -> dict[int, int]:
        return {n: self.log(n).stat().st_size for n in self.nodes}

    def log(self, number: int) -> Path:
        return Path(self.options.log.format(number))

    def said(
        self, numbers: Iterable[int], words: str, after: float, log_sizes: dict[int, int]
    ) -> list[list[float]]:
        """When each daemon logged such a message after a moment; what its log had before has a size."""
        return [
            sorted(at for at in self.said_by(n, words, log_sizes[n]) if at >= after)
            for n in numbers
        ]

    def said_by(self, number: int, words: str, log_size: int) -> Iterator[float]:
        with self.log(number).open(encoding="utf-8", errors="replace") as lines:
            lines.seek(log_size)
            for found in filter(None, map(LINE.match, lines)):
                if re.search(words, found[2]):
                    yield moment(found[1])

    def elected(self, after: float, log_sizes: dict[int, int]) -> list[float]:
        """When managers became leaders after a moment, by their logs."""
        return sorted(chain.from_iterable(self.said(self.managers, LEADER, after, log_sizes)))

    def workers(self) -> list[int]:
        return [n for n in self.nodes if n not in self.managers]


def until(what: Callable[[], bool], limit_s: float) -> float | None:
    """When something first is so; None if not within the limit. What cannot be asked is not so."""
    end = time.time() + limit_s
    while time.time() < end:
        try:
            if what():
                return time.time()
        except (docker.errors.DockerException, requests.RequestException, LookupError):
            pass  # a manager without a leader says so, or nothing in time; with a new one it may not know the node yet
        time.sleep(POLL_S)
    return None


def since(start: float, moment: float | None) -> float | None:
    return None if moment is None else round(moment - start, 3)


def gossip(lab: Lab, luck: random.Random) -> dict[str, Any]:
    victim = luck.choice([n for n in lab.workers() if n not in lab.had])
    lab.had.add(victim)
    others, address = [n for n in lab.nodes if n != victim], re.escape(lab.addresses[victim])
    sizes = lab.log_sizes()
    start = lab.pull([victim], "down")
    time.sleep(lab.options.down_s)
    plugged = lab.pull([victim], "up")
    time.sleep(lab.options.down_s)
    left = [
        times[0] if times else None
        for times in lab.said(others, LEFT.format(address), start, sizes)
    ]
    joined = lab.said(others, JOINED.format(address), plugged, sizes)
    gone = sorted(since(start, at) for at in left if at is not None and at < plugged)
    back = sorted(since(plugged, times[0]) for times in joined if times)
    return {"victim": victim, "rows_gone_s": gone, "rows_back_s": back[:1] + back[-1:]}


def rack(lab: Lab, luck: random.Random) -> dict[str, Any]:
    victims = sorted(luck.sample(lab.workers(), lab.options.victims))
    had = sum(n in victims for n in lab.running())
    start = lab.pull(victims, "down")
    down: dict[int, float] = {}

    def all_down() -> bool:
        states = lab.states()
        for n in victims:
            if states[n] == "down":
                down.setdefault(n, time.time())
        return len(down) == len(victims)

    until(all_down, 60)
    restored = until(lambda: sum(n not in victims for n in lab.running()) == lab.replicas(), 90)
    time.sleep(2)
    plugged = lab.pull(victims, "up")
    back = until(lambda: set(lab.states().values()) == {"ready"}, 90)
    return {
        "victims": len(victims),
        "victim_tasks": had,
        "node_down_s": sorted(since(start, at) for at in down.values()),
        "replicas_restored_s": since(start, restored),
        "all_back_s_after_plugging": since(plugged, back),
    }


def leader(lab: Lab, luck: random.Random) -> dict[str, Any]:
    lost = lab.leader()
    had = lab.running().count(lost)
    lab.ask(luck.choice([n for n in lab.managers if n != lost]))
    sizes = lab.log_sizes()
    start = lab.pull([lost], "down")
    down = until(lambda: lab.states()[lost] == "down", 120)
    restored = until(lambda: sum(n != lost for n in lab.running()) == lab.replicas(), 120)
    time.sleep(2)
    plugged = lab.pull([lost], "up")
    back = until(lambda: lab.states()[lost] == "ready", 90)
    found = lab.elected(start, sizes)
    return {
        "victim_tasks": had,
        "leader_elected_s": since(start, found[0] if found else None),
        "elections": len(found),
        "node_down_s": since(start, down),
        "replicas_restored_s": since(start, restored),
        "node_back_s_after_plugging": since(plugged, back),
    }


def quorum(lab: Lab, luck: random.Random) -> dict[str, Any]:
    kept = luck.choice(list(lab.managers))
    was = lab.leader()
    victims = [n for n in lab.managers if n != kept]
    sizes = lab.log_sizes()
    lab.pull(victims, "down")
    time.sleep(40)
    plugged = lab.pull(victims, "up")
    lab.ask(kept)
    led = until(lambda: bool(lab.leader()), 120)
    settled = until(lab.settled, 180)
    time.sleep(10)
    found = lab.elected(plugged, sizes)
    return {
        "kept_leader": kept == was,
        "leader_elected_s_after_plugging": since(plugged, found[0] if found else None),
        "last_elected_s_after_plugging": since(plugged, found[-1] if found else None),
        "answers_s_after_plugging": since(plugged, led),
        "settled_s_after_plugging": since(plugged, settled),
    }


def blink(lab: Lab, luck: random.Random) -> dict[str, Any]:
    victim = luck.choice(lab.workers())
    start = lab.pull([victim], "down")
    down = until(lambda: lab.states()[victim] == "down", lab.options.down_s)
    lab.pull([victim], "up")
    later = until(lambda: lab.states()[victim] == "down", 25)
    return {"down_s": lab.options.down_s, "node_down_s": since(start, down or later)}


CASES = {"gossip": gossip, "rack": rack, "leader": leader, "quorum": quorum, "blink": blink}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("case", choices=CASES)
    parser.add_argument("--log", required=True, help="the engine's log of node {}")
    parser.add_argument("--socket", required=True, help="the engine's socket of node {}")
    parser.add_argument(
        "--cable", required=True, help="the command that sets the cable of node {} to {}: up, down"
    )
    parser.add_argument("--nodes", type=int, required=True)
    parser.add_argument("--managers", type=int, default=3)
    parser.add_argument("--victims", type=int, default=10)
    parser.add_argument("--down-s", type=float, default=8.0)
    parser.add_argument("--trials", type=int, default=5)
    parser.add_argument(
        "--rest-s", type=float, default=15.0, help="between the end of a trial and the next one"
    )
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--out", type=Path, required=True)
    options = parser.parse_args()
    lab, luck = Lab(options), random.Random(options.seed)
    with options.out.open("a", encoding="utf-8") as out:
        for number in range(options.trials):
            until(lab.settled, 240)
            time.sleep(options.rest_s)
            load = float(Path("/proc/loadavg").read_text().split()[0])
            head = {
                "case": options.case,
                "trial": number,
                "nodes": options.nodes,
                "managers": options.managers,
                "loadavg": load,
            }
            print(json.dumps(head | CASES[options.case](lab, luck)), file=out, flush=True)


if __name__ == "__main__":
    main()
