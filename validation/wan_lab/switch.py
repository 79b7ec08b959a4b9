"""Turns a scenario's WAN and link faults into the rules of `switch.c`."""

from __future__ import annotations

import subprocess
import threading
from collections.abc import Iterator
from itertools import permutations

from validation.kernel_lab.topology import Spec, parse_quantity

#: The IP protocol and the port of each kind of traffic. 0 matches everything.
MATCH_BY_TRAFFIC = {
    None: "0 0",
    "vxlan": "17 4789",
    "gossip": "0 7946",
    "gossip_udp": "17 7946",
    "control": "6 2377",
}
LINK_VERBS = ("link", "link_down", "flap", "crash", "block")


class Switch:
    """The switch between the nodes, with one tap device for each.

    Attributes:
        sites: The site of each node, in the order of the devices. Each is a letter from a to h.
    """

    def __init__(self, program: str, scenario: Spec) -> None:
        self.sites = {}
        for group, spec in scenario["nodes"].items():
            labels = spec.get("labels", {}).get("site", "a" * spec["count"])
            self.sites |= {f"{group}-{number}": site for number, site in enumerate(labels, 1)}
        self._wan = scenario.get("fabric", {}).get("wan", {})
        self._faults: list[Spec] = []
        self._lock = threading.Lock()
        command = [program, str(len(self.sites))]
        self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self._process.stdout.readline()

    def set_fault(self, fault: Spec, *, is_active: bool) -> None:
        """Start or end a fault."""
        (self._faults.append if is_active else self._faults.remove)(fault)
        self.apply_rules()

    def apply_rules(self) -> None:
        """Put the WAN and the active faults into force. Before this, no packet is delayed."""
        with self._lock:
            lines = ["c"]
            for (first, src), (second, dst) in permutations(enumerate(self.sites), 2):
                lines += [f"{verb} {first} {second} {x}" for verb, x in self._iter_rules(src, dst)]
            self._process.stdin.write(("\n".join(lines) + "\n").encode())
            self._process.stdin.flush()

    def stop(self) -> dict[str, int]:
        """End the switch, and return how many packets it sent, and how many of them late."""
        self._process.stdin.close()
        packets, late = map(int, self._process.stdout.read().split())
        return {"packets": packets, "packets_20ms_late": late}

    def _iter_rules(self, src: str, dst: str) -> Iterator[tuple[str, str]]:
        wan = self._wan
        here, there = self.sites[src], self.sites[dst]
        if here != there:
            between = wan.get("between", {})
            latency = between.get(f"{here}/{there}") or between.get(f"{there}/{here}")
            delay_s = parse_quantity(latency or wan["latency"])
            yield "r", f"0 0 0 {delay_s} {parse_quantity(wan.get('jitter', 0))}"
            if "rate" in wan:
                buffer_bytes = parse_quantity(wan.get("buffer", "12MiB"))
                yield "q", f"{ord(here) - ord('a')} {parse_quantity(wan['rate'])} {buffer_bytes}"
        for fault in self._faults:
            loss = parse_quantity(fault.get("loss", 0 if "link" in fault else 1))
            delay_s, jitter_s = (parse_quantity(fault.get(key, 0)) for key in ("delay", "jitter"))
            for _ in range(self._count_crossings(fault, src, dst)):
                yield "r", f"{MATCH_BY_TRAFFIC[fault.get('traffic')]} {loss} {delay_s} {jitter_s}"

    def _count_crossings(self, fault: Spec, src: str, dst: str) -> int:
        """Return how many of a fault's links a packet passes in a direction that is affected."""
        if "cut" in fault:
            near, far = map(self._select, fault["cut"])
            return int((src in near and dst in far) or (src in far and dst in near))
        target = next(fault[verb] for verb in LINK_VERBS if verb in fault)
        if target.endswith("/wan") and self.sites[src] == self.sites[dst]:
            return 0
        nodes = self._select(target)
        one_way = fault.get("one_way")
        return sum((src in nodes and one_way != "in", dst in nodes and one_way is not True))

    def _select(self, target: str) -> set[str]:
        if target == "leader":
            return {"manager-1"}
        site = target.removesuffix("/wan")
        return {x for x in self.sites if target in (x, x.split("-")[0]) or self.sites[x] == site}
