"""Small scenarios by chance, and what happens in them: everything that a data plane has rules for, in any combination.

Constants and nodes on which nothing costs anything make events of one picosecond. A seed always gives the same.
"""

from __future__ import annotations

import random
from collections.abc import Sequence
from typing import Any

#: What happens, and when: see `recorded_runs.Case`.
Step = dict[str, Any]

DURATIONS = ("0s", "1us", "100us", "1ms", "3ms", "7ms")
SPREADS = (
    "{exponential: {mean: 2ms}}",
    "{lognormal: {mean: 1ms, cv: 2}}",
    "{uniform: {low: 0s, high: 4ms}}",
)
SIZES = ("0B", "1B", "600B", "1448B", "12KiB", "70KiB", "300KiB")
PROFILES = ("stock", "tuned", "zero.yaml", "tight.yaml", "old.yaml", "race.yaml", "cores.yaml")
OFFLOADS = (
    "tso, gro, rfs, rx-checksum, tx-checksum",
    "rfs",
    "tso, gro, rps, rx-checksum, tx-checksum",
    "rps",
    "tso, tx-checksum",
)


class Draw(random.Random):
    """Words of a scenario by chance."""

    def of(self, *words: Any) -> Any:
        """One of them."""
        return self.choice(words)

    def maybe(self, *words: str) -> str:
        """One of them, or, in half of all cases, nothing."""
        return self.of(*words) if self.random() < 0.5 else ""


def connection(draw: Draw) -> str:
    if draw.random() < 0.4:
        return "new"
    words = f"pool: {draw.of(1, 2, 7, 40)}, congestion: {draw.of('cubic', 'cubic', 'reno', 'bbr')}"
    words += draw.maybe(", requests: 1", ", requests: 3", ", requests: 50")
    return "{" + words + draw.maybe(", idle: 5ms", ", idle: 50ms") + draw.maybe(", tls: true") + "}"


def exchange(draw: Draw) -> str:
    """What requests of a workload and calls of a service have in common."""
    text = f"request_size: {draw.of(*SIZES)}, response_size: {draw.of(*SIZES)}, connection: {connection(draw)}"
    if draw.random() < 0.5:
        text += f", timeout: {draw.of('2ms', '20ms', '150ms')}"
        text += draw.maybe(
            f", retries: {{max: {draw.randint(0, 3)}, backoff: {draw.of(*DURATIONS)}, jitter: {draw.of(0, 0.5, 1)}}}"
        )
    return text


def calls(draw: Draw, targets: Sequence[str]) -> str:
    found = [
        f"{{to: {draw.of('', '', 'tasks.')}{name}, count: {draw.randint(1, 3)}, parallel: {draw.of('true', 'false')}, "
        f"{exchange(draw)}{draw.maybe(', dns: {cache: true}')}}}"
        for name in targets
        if draw.random() < 0.5
    ]
    return "[" + ", ".join(found) + "]"


def service(draw: Draw, name: str, targets: Sequence[str]) -> str:
    work = f"cpu: {draw.of(*DURATIONS, *SPREADS)}, wait: {draw.of(*DURATIONS)}, workers: {draw.of(1, 2, 3, 4, 10_000)}"
    work += f", blocking: {draw.of('true', 'false')}, backlog: {draw.of(1, 3, 4096)}"
    work += draw.maybe(
        ", receive_buffer: 0B",
        ", receive_buffer: 3000B",
        ", background_threads: 1",
        ", background_threads: 2",
    )
    words = f"networks: [net], work: {{{work}}}, calls: {calls(draw, targets)}"
    scheduler = draw.of(
        "rr",
        "rr",
        "wrr",
        "lc",
        "wlc",
        "sh",
        "dh",
        "mh",
        "sed",
        "lblc",
        "lblcr",
        "nq",
        "fo",
        "ovf",
        "twos",
    )
    sticky = draw.maybe(", persistence: 20ms", ", persistence: 1h, persistence_prefix: 30")
    words += f", ipvs: {{scheduler: {scheduler}, flags: {draw.of('[]', '[port]', '[fallback, port]')}{sticky}}}"
    words += draw.maybe(", resources: {limits: {cpus: 0.3}}", ", resources: {limits: {cpus: 1.5}}")
    most = 3
    if name == "web":
        mode = draw.of("ingress", "ingress", "host")
        most = 3 if mode == "ingress" else 2
        words += f", ports: [{{published: 8080, target: 80, mode: {mode}}}, {{published: 53, target: 53, mode: {mode}, protocol: udp}}]"
    elif draw.random() < 0.3:
        words += ", endpoint_mode: dnsrr"
    return (
        f"  {name}: {{replicas: {draw.of(1, 1, 2, 2, most, 0 if name == 'api' else 1)}, {words}}}\n"
    )


def load(draw: Draw, name: str) -> str:
    """Requests, most of the time; a bulk transfer; or datagrams."""
    kind = draw.of("requests", "requests", "requests", "bulk", "datagrams")
    port = 53 if kind == "datagrams" else 8080
    ends = (
        ("outside", f"web:{port}"),
        ("web", "db"),
        ("box", "tasks.api"),
        ("db", "outside"),
        ("m-1", "outside"),
        ("web", "box"),
    )
    source, target = draw.of(*ends, ends[0])
    words = f"from: {source}, to: '{target}', "
    if kind == "bulk":
        words += f"bulk: {draw.of('100KB', '1MB', '3333333B')}, flows: {draw.randint(1, 3)}, start: {draw.of('0s', '9ms', '50ms')}"
        words += draw.maybe(", write_size: 128KiB", ", write_size: 130000B", ", write_size: 5000B")
        words += draw.maybe(
            ", connection: {tls: true}",
            ", connection: {congestion: reno}",
            ", connection: {congestion: bbr}",
        )
    elif kind == "datagrams":
        words += f"rate: {{{draw.of('poisson', 'constant')}: {draw.of('300/s', '3000/s')}}}, "
        words += f"datagram: {draw.of('1B', '172B', '1200B')}, flows: {draw.randint(1, 3)}"
    else:
        rate = draw.of("20/s", "100/s", "400/s")
        words += (
            draw.of(
                f"rate: {{poisson: {rate}}}",
                f"rate: {{constant: {rate}}}",
                f"rate: {{lognormal: {{rate: {rate}, cv: 3}}}}",
                "rate: {poisson: [[0s, 0/s], [200ms, 300/s]]}",
                "users: 1, think_time: 5ms",
                "users: 9, think_time: {exponential: {mean: 10ms}}",
            )
            + f", {exchange(draw)}"
        )
        words += "" if source == "outside" else draw.maybe(", dns: {cache: true}")
    return f"  {name}: {{{words}}}\n"


def ground(draw: Draw) -> str:
    """Nodes, what they stand on, and what is between them."""
    nic = f"nic: {{rate: {draw.of('20Mbit', '1Gbit', '10Gbit')}, ring: {draw.of(8, 64, 1024)}, rx_queues: {draw.randint(1, 3)}"
    nic += draw.maybe(
        ", pps: 3000/s", ", burst: {baseline: 15Mbit, credit: 200KB}", ", qdisc: fq_codel"
    )
    nic += draw.maybe(", bond: {links: 2}", ", bond: {links: 3, mode: active-backup}")
    nic += draw.maybe(*(f", offloads: [{words}]" for words in OFFLOADS))
    mtu, other = draw.of(
        (1500, 0), (1500, 0), (1450, 0), (9000, 0), (1500, 1400), (1450, 1500), (9000, 1500)
    )
    profile = draw.of(*PROFILES)
    threads = draw.random() < 0.25
    cores = draw.of("2, smt: 0.6", "4, smt: 0.75") if threads else draw.randint(1, 3)
    more = (
        f", w: {{cores: 1, profile: {profile}, labels: {{rack: a, site: x}}, {nic}, mtu: {other}}}}}"
        if other
        else ""
    )
    text = f"nodes: {{m: {{role: manager, count: {draw.randint(2, 3)}, cores: {cores}, profile: {profile}, "
    text += f"labels: {{rack: [a, b], site: [x, y]}}, {nic}, mtu: {mtu}}}}}{more}}}\n"
    if not threads:
        text += draw.maybe(
            "hypervisors: {h: {cores: 1, nodes: [m-*]}}\n",
            "hypervisors: {h: {cores: 3, nodes: [m-2, m-1]}}\n",
            "hypervisors: {h: {cores: 4, nodes: [m-2, m-1], nic: {rate: 100Mbit}}}\n",
        )
    buffer, uplink = draw.of("4KiB", "40KiB", "12MiB"), draw.of("20Mbit", "1Gbit", "40Gbit")
    fabric = f"latency: {draw.of('0s', '1us', '50us')}, buffer: {buffer}"
    leaves = f", leaf_spine: {{spines: {draw.randint(1, 3)}, uplink: {uplink}, buffer: {buffer}}}"
    wan = f", wan: {{latency: 1ms, rate: {uplink}, buffer: {buffer}}}"
    fabric += draw.maybe(leaves, wan, leaves + wan, f", rate: {uplink}")
    fabric += draw.maybe(", alpha: 1", ", alpha: 0.25")
    overlay = "driver: overlay, attachable: true" + draw.maybe(", encrypted: true")
    return f"{text}fabric: {{{fabric}}}\nnetworks: {{net: {{{overlay}}}}}\n"


def scenario(draw: Draw) -> str:
    """The text of one; it may ask for more than there is."""
    text = f"netsim: 1\nseed: {draw.randint(0, 9)}\nduration: 300ms\nwarmup: {draw.of('0s', '50ms')}\n{ground(draw)}"
    entry = f"{{algorithm: {draw.of('round-robin', 'random', 'source-hash', 'first')}}}"
    text += f"outside: {{rtt: {draw.of('0s', '1ms', '20ms')}, clients: 5, load_balancer: {entry}}}\nservices:\n"
    text += (
        service(draw, "web", ["api", "db"]) + service(draw, "api", ["db"]) + service(draw, "db", [])
    )
    text += "containers:\n  box: {node: m-1, networks: [net]}\nload:\n"
    return text + "".join(load(draw, f"w{number}") for number in range(draw.randint(1, 3)))


NODES = ("m-1", "m-2", "m-3")
PLACED = ("web.1", "web.2", "api.1", "api.2", "db.1", "db.2")
TASKS = (*PLACED, "box", "web.1x", "db.1x")
#: Transmitters between sites, racks and machines.
BETWEEN = ("switch/x.wan", "switch/a.up1", "switch/b.down2", "switch/h")
#: Of whom, and how often.
SUBJECTS = {
    "TASK_EXITED": TASKS, "TASK_STOPPING": TASKS, "SANDBOX_REMOVED": TASKS, "TASK_LISTENING": TASKS, "TASK_RESTARTED": TASKS,
    "NODE_DOWN": NODES, "NODE_UP": NODES, "EXTERNAL_LB_REMOVE": NODES, "EXTERNAL_LB_ADD": NODES, "BOND_CABLE_STATE": NODES, "BOND_ACTIVE_CABLES": NODES, "LINK_STATE": NODES,
    "CPU_STEAL": NODES, "DOCKERD_WORK": NODES, "BACKGROUND_TRAFFIC": NODES + BETWEEN, "PARTITION": ("",), "SLOT_REMOVED": ("web", "api", "db"),
    "NETWORK_CONNECT": ("box",), "NETWORK_DISCONNECT": ("box",), "DNS_RECORD_ADD": ("box",), "DNS_RECORD_REMOVE": ("box",), "FDB_ENTRY_ADD": ("box",),
    "FDB_ENTRY_REMOVE": ("box",), "BACKEND_ADD": PLACED, "BACKEND_WEIGHT": PLACED, "BACKEND_REMOVE": PLACED,
    "HOST_PORT_ADD": PLACED[:2], "HOST_PORT_REMOVE": PLACED[:2], "ADDRESS_REUSED": PLACED,
}  # fmt: skip
OFTEN = (
    "TASK_EXITED",
    "TASK_EXITED",
    "NODE_DOWN",
    "LINK_STATE",
    "BACKEND_REMOVE",
    "NETWORK_DISCONNECT",
    "TASK_RESTARTED",
)


def change(draw: Draw) -> Step:
    what = draw.of(*SUBJECTS, *OFTEN)
    subject = draw.of(*SUBJECTS[what])
    step: Step = {what: subject}
    if what.startswith(("DNS_RECORD_", "FDB_ENTRY_", "BACKEND_", "ADDRESS_REUSED")):
        step["times"] = [draw.of("0s", "70ms", "71ms", "never") for _ in range(4)]
    if what in ("BACKEND_ADD", "HOST_PORT_ADD"):
        step["value"] = 1
    elif what in ("BOND_CABLE_STATE", "BOND_ACTIVE_CABLES"):
        step["value"] = draw.randint(1, 3)
    elif what in ("CPU_STEAL", "DOCKERD_WORK", "BACKGROUND_TRAFFIC"):
        values = {"CPU_STEAL": (0, 1, 300_000, 999_999), "DOCKERD_WORK": (1, 3 * 10**9, 40 * 10**9)}
        step["value"] = draw.of(*values.get(what, (0, 10**6, 19 * 10**6, 10**9)))
    if what in ("NETWORK_CONNECT", "NETWORK_DISCONNECT"):
        step["network"] = "net"
    elif what == "SLOT_REMOVED":
        step["value"] = draw.randint(1, 2)
    elif what == "PARTITION":
        step["groups"] = draw.of([], [["m-1"], ["m-2", "m-3"]], [["m-2"], ["m-1"]])
    elif what == "ADDRESS_REUSED":
        step["value"], step["network"] = draw.randint(0, 2), draw.of("net", "ingress")
        step["groups"] = [] if step["value"] else [[f"{subject[:-1]}{draw.randint(1, 2)}"]]
    elif what == "BOND_CABLE_STATE":
        step["link"] = {"up": draw.random() < 0.5}
    elif what == "LINK_STATE":
        step["link"] = {
            "up": draw.random() < 0.7,
            "loss": draw.of(0.0, 0.01, 0.3),
            "delay_ps": draw.of(0, 1, 10**6, 10**9),
            "rate_bps": draw.of(None, 10**7, 10**9),
            "direction": draw.of("both", "sends", "receives"),
        }
    elif what == "BACKGROUND_TRAFFIC" and subject in NODES:
        step["link"] = {"direction": draw.of("sends", "receives")}
    return step


def happening(draw: Draw) -> Step:
    """A change, one more task, or what control traffic takes of the cards."""
    kind = draw.of("begin", "control", *["change"] * 9)
    if kind == "begin":
        return {"begin": draw.of("web.1", "db.1")}
    if kind == "control":
        return {"control": {name: draw.of(0.0, 1e6, 19e6, 1e9) for name in NODES}}
    return change(draw)


def random_case(seed: int) -> tuple[str, list[Step]]:
    """A scenario and what happens in it; nothing in a quarter of all, several things at once in another."""
    draw = Draw(seed)
    text, steps = scenario(draw), []
    for _ in range(draw.of(0, 3, 5, 8)):
        at = draw.of("0s", "1ms", "50ms", "77777777777ps", "180ms", f"{draw.randint(10, 290)}ms")
        steps.append({"at": at, **happening(draw)})
    return text, steps
