"""Generates small random scenarios and command sequences that combine all data plane features.

Constant durations and zero-cost nodes make many events fall in the same picosecond, which tests
tie-breaking. The same seed always produces the same case.
"""

from __future__ import annotations

import random
from collections.abc import Sequence
from typing import Any

#: An action and its time. `regression_cases.ScriptedCase` describes the keys.
Step = dict[str, Any]

DURATIONS = ("0s", "1us", "100us", "1ms", "3ms", "7ms")
DISTRIBUTIONS = (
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


class ScenarioRandom(random.Random):
    """A random number generator that picks fragments of scenario text."""

    def pick(self, *choices: Any) -> Any:
        """Return a random choice."""
        return self.choice(choices)

    def pick_or_omit(self, *choices: str) -> str:
        """Return a random choice half of the time, and otherwise an empty string."""
        return self.pick(*choices) if self.random() < 0.5 else ""


def generate_connection(rng: ScenarioRandom) -> str:
    if rng.random() < 0.4:
        return "new"
    options = (
        f"pool: {rng.pick(1, 2, 7, 40)}, congestion: {rng.pick('cubic', 'cubic', 'reno', 'bbr')}"
    )
    options += rng.pick_or_omit(", requests: 1", ", requests: 3", ", requests: 50")
    return (
        "{"
        + options
        + rng.pick_or_omit(", idle: 5ms", ", idle: 50ms")
        + rng.pick_or_omit(", tls: true")
        + "}"
    )


def generate_request_options(rng: ScenarioRandom) -> str:
    """Generate the options that workloads and service calls have in common."""
    text = f"request_size: {rng.pick(*SIZES)}, response_size: {rng.pick(*SIZES)}"
    text += f", connection: {generate_connection(rng)}"
    if rng.random() < 0.5:
        text += f", timeout: {rng.pick('2ms', '20ms', '150ms')}"
        text += rng.pick_or_omit(
            f", retries: {{max: {rng.randint(0, 3)}, backoff: {rng.pick(*DURATIONS)}, "
            f"jitter: {rng.pick(0, 0.5, 1)}}}"
        )
    return text


def generate_calls(rng: ScenarioRandom, targets: Sequence[str]) -> str:
    calls = [
        f"{{to: {rng.pick('', '', 'tasks.')}{name}, count: {rng.randint(1, 3)}, "
        f"parallel: {rng.pick('true', 'false')}, "
        f"{generate_request_options(rng)}{rng.pick_or_omit(', dns: {cache: true}')}}}"
        for name in targets
        if rng.random() < 0.5
    ]
    return "[" + ", ".join(calls) + "]"


def generate_service(rng: ScenarioRandom, name: str, targets: Sequence[str]) -> str:
    work = f"cpu: {rng.pick(*DURATIONS, *DISTRIBUTIONS)}, io_wait: {rng.pick(*DURATIONS)}"
    work += f", workers: {rng.pick(1, 2, 3, 4, 10_000)}"
    work += f", blocking: {rng.pick('true', 'false')}, backlog: {rng.pick(1, 3, 4096)}"
    work += rng.pick_or_omit(
        ", receive_buffer: 0B",
        ", receive_buffer: 3000B",
        ", background_threads: 1",
        ", background_threads: 2",
    )
    options = f"networks: [net], work: {{{work}}}, calls: {generate_calls(rng, targets)}"
    scheduler = rng.pick(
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
    sticky = rng.pick_or_omit(", persistence: 20ms", ", persistence: 1h, persistence_prefix: 30")
    flags = rng.pick("[]", "[port]", "[fallback, port]")
    options += f", ipvs: {{scheduler: {scheduler}, flags: {flags}{sticky}}}"
    options += rng.pick_or_omit(
        ", resources: {limits: {cpus: 0.3}}", ", resources: {limits: {cpus: 1.5}}"
    )
    max_replicas = 3
    if name == "web":
        mode = rng.pick("ingress", "ingress", "host")
        max_replicas = 3 if mode == "ingress" else 2
        options += f", ports: [{{published: 8080, target: 80, mode: {mode}}}, "
        options += f"{{published: 53, target: 53, mode: {mode}, protocol: udp}}]"
    elif rng.random() < 0.3:
        options += ", endpoint_mode: dnsrr"
    replicas = rng.pick(1, 1, 2, 2, max_replicas, 0 if name == "api" else 1)
    return f"  {name}: {{replicas: {replicas}, {options}}}\n"


def generate_workload(rng: ScenarioRandom, name: str) -> str:
    """Generate a workload of requests (the most likely), bulk transfers or datagrams."""
    kind = rng.pick("requests", "requests", "requests", "bulk", "datagrams")
    port = 53 if kind == "datagrams" else 8080
    endpoint_pairs = (
        ("outside", f"web:{port}"),
        ("web", "db"),
        ("box", "tasks.api"),
        ("db", "outside"),
        ("m-1", "outside"),
        ("web", "box"),
    )
    source, target = rng.pick(*endpoint_pairs, endpoint_pairs[0])
    options = f"from: {source}, to: '{target}', "
    if kind == "bulk":
        options += f"bulk: {rng.pick('100KB', '1MB', '3333333B')}, flows: {rng.randint(1, 3)}"
        options += f", start: {rng.pick('0s', '9ms', '50ms')}"
        options += rng.pick_or_omit(
            ", write_size: 128KiB", ", write_size: 130000B", ", write_size: 5000B"
        )
        options += rng.pick_or_omit(
            ", connection: {tls: true}",
            ", connection: {congestion: reno}",
            ", connection: {congestion: bbr}",
        )
    elif kind == "datagrams":
        process = rng.pick("poisson", "constant")
        options += f"rate: {{{process}: {rng.pick('300/s', '3000/s')}}}, "
        options += f"datagram: {rng.pick('1B', '172B', '1200B')}, flows: {rng.randint(1, 3)}"
    else:
        rate = rng.pick("20/s", "100/s", "400/s")
        options += (
            rng.pick(
                f"rate: {{poisson: {rate}}}",
                f"rate: {{constant: {rate}}}",
                f"rate: {{lognormal: {{rate: {rate}, cv: 3}}}}",
                "rate: {poisson: [[0s, 0/s], [200ms, 300/s]]}",
                "users: 1, think_time: 5ms",
                "users: 9, think_time: {exponential: {mean: 10ms}}",
            )
            + f", {generate_request_options(rng)}"
        )
        options += "" if source == "outside" else rng.pick_or_omit(", dns: {cache: true}")
    return f"  {name}: {{{options}}}\n"


def generate_infrastructure(rng: ScenarioRandom) -> str:
    """Generate the nodes, hypervisors, fabric and networks."""
    nic = f"nic: {{rate: {rng.pick('20Mbit', '1Gbit', '10Gbit')}, ring: {rng.pick(8, 64, 1024)}"
    nic += f", rx_queues: {rng.randint(1, 3)}"
    nic += rng.pick_or_omit(
        ", pps: 3000/s", ", burst: {baseline: 15Mbit, credit: 200KB}", ", qdisc: fq_codel"
    )
    nic += rng.pick_or_omit(", bond: {links: 2}", ", bond: {links: 3, mode: active-backup}")
    nic += rng.pick_or_omit(*(f", offloads: [{options}]" for options in OFFLOADS))
    mtu, worker_mtu = rng.pick(
        (1500, 0), (1500, 0), (1450, 0), (9000, 0), (1500, 1400), (1450, 1500), (9000, 1500)
    )
    profile = rng.pick(*PROFILES)
    has_smt = rng.random() < 0.25
    cores = rng.pick("2, smt: 0.6", "4, smt: 0.75") if has_smt else rng.randint(1, 3)
    worker_group = (
        f", w: {{cores: 1, profile: {profile}, labels: {{rack: a, site: x}}, "
        f"{nic}, mtu: {worker_mtu}}}}}"
        if worker_mtu
        else ""
    )
    text = f"nodes: {{m: {{role: manager, count: {rng.randint(2, 3)}, cores: {cores}, "
    text += f"profile: {profile}, "
    text += f"labels: {{rack: [a, b], site: [x, y]}}, {nic}, mtu: {mtu}}}}}{worker_group}}}\n"
    if not has_smt:
        text += rng.pick_or_omit(
            "hypervisors: {h: {cores: 1, nodes: [m-*]}}\n",
            "hypervisors: {h: {cores: 3, nodes: [m-2, m-1]}}\n",
            "hypervisors: {h: {cores: 4, nodes: [m-2, m-1], nic: {rate: 100Mbit}}}\n",
        )
    buffer = rng.pick("4KiB", "40KiB", "12MiB")
    uplink = rng.pick("20Mbit", "1Gbit", "40Gbit")
    fabric = f"latency: {rng.pick('0s', '1us', '50us')}, buffer: {buffer}"
    leaf_spine = f", leaf_spine: {{spines: {rng.randint(1, 3)}, "
    leaf_spine += f"uplink: {uplink}, buffer: {buffer}}}"
    wan = f", wan: {{latency: 1ms, rate: {uplink}, buffer: {buffer}}}"
    fabric += rng.pick_or_omit(leaf_spine, wan, leaf_spine + wan, f", rate: {uplink}")
    fabric += rng.pick_or_omit(", alpha: 1", ", alpha: 0.25")
    overlay = "driver: overlay, attachable: true" + rng.pick_or_omit(", encrypted: true")
    return f"{text}fabric: {{{fabric}}}\nnetworks: {{net: {{{overlay}}}}}\n"


def generate_scenario(rng: ScenarioRandom) -> str:
    """Generate a scenario's YAML. The scenario may exceed the cluster's limits."""
    text = f"netsim: 1\nseed: {rng.randint(0, 9)}\nduration: 300ms\n"
    text += f"warmup: {rng.pick('0s', '50ms')}\n{generate_infrastructure(rng)}"
    load_balancer = f"{{algorithm: {rng.pick('round-robin', 'random', 'source-hash', 'first')}}}"
    text += f"outside: {{rtt: {rng.pick('0s', '1ms', '20ms')}, clients: 5, "
    text += f"load_balancer: {load_balancer}}}\nservices:\n"
    text += (
        generate_service(rng, "web", ["api", "db"])
        + generate_service(rng, "api", ["db"])
        + generate_service(rng, "db", [])
    )
    text += "containers:\n  box: {node: m-1, networks: [net]}\nload:\n"
    return text + "".join(
        generate_workload(rng, f"w{number}") for number in range(rng.randint(1, 3))
    )


NODES = ("m-1", "m-2", "m-3")
INITIAL_TASKS = ("web.1", "web.2", "api.1", "api.2", "db.1", "db.2")
TASKS = (*INITIAL_TASKS, "box", "web.1x", "db.1x")
#: Links between sites, racks and hypervisors.
FABRIC_LINKS = ("switch/x.wan", "switch/a.up1", "switch/b.down2", "switch/h")
#: The possible subjects of each kind of command.
SUBJECTS_BY_COMMAND = {
    "TASK_EXITED": TASKS,
    "TASK_STOPPING": TASKS,
    "SANDBOX_REMOVED": TASKS,
    "TASK_LISTENING": TASKS,
    "TASK_RESTARTED": TASKS,
    "NODE_DOWN": NODES,
    "NODE_UP": NODES,
    "EXTERNAL_LB_REMOVE": NODES,
    "EXTERNAL_LB_ADD": NODES,
    "BOND_CABLE_STATE": NODES,
    "BOND_ACTIVE_CABLES": NODES,
    "LINK_STATE": NODES,
    "CPU_STEAL": NODES,
    "DOCKERD_WORK": NODES,
    "BACKGROUND_TRAFFIC": NODES + FABRIC_LINKS,
    "PARTITION": ("",),
    "SLOT_REMOVED": ("web", "api", "db"),
    "NETWORK_CONNECT": ("box",),
    "NETWORK_DISCONNECT": ("box",),
    "DNS_RECORD_ADD": ("box",),
    "DNS_RECORD_REMOVE": ("box",),
    "FDB_ENTRY_ADD": ("box",),
    "FDB_ENTRY_REMOVE": ("box",),
    "BACKEND_ADD": INITIAL_TASKS,
    "BACKEND_WEIGHT": INITIAL_TASKS,
    "BACKEND_REMOVE": INITIAL_TASKS,
    "HOST_PORT_ADD": INITIAL_TASKS[:2],
    "HOST_PORT_REMOVE": INITIAL_TASKS[:2],
    "ADDRESS_REUSED": INITIAL_TASKS,
}
#: Commands that get one extra chance of being picked for each time they are listed.
FREQUENT_COMMANDS = (
    "TASK_EXITED",
    "TASK_EXITED",
    "NODE_DOWN",
    "LINK_STATE",
    "BACKEND_REMOVE",
    "NETWORK_DISCONNECT",
    "TASK_RESTARTED",
)


def generate_command_step(rng: ScenarioRandom) -> Step:
    kind = rng.pick(*SUBJECTS_BY_COMMAND, *FREQUENT_COMMANDS)
    subject = rng.pick(*SUBJECTS_BY_COMMAND[kind])
    step: Step = {kind: subject}
    if kind.startswith(("DNS_RECORD_", "FDB_ENTRY_", "BACKEND_", "ADDRESS_REUSED")):
        step["times"] = [rng.pick("0s", "70ms", "71ms", "never") for _ in range(4)]
    if kind in ("BACKEND_ADD", "HOST_PORT_ADD"):
        step["value"] = 1
    elif kind in ("BOND_CABLE_STATE", "BOND_ACTIVE_CABLES"):
        step["value"] = rng.randint(1, 3)
    elif kind in ("CPU_STEAL", "DOCKERD_WORK", "BACKGROUND_TRAFFIC"):
        values = {"CPU_STEAL": (0, 1, 300_000, 999_999), "DOCKERD_WORK": (1, 3 * 10**9, 40 * 10**9)}
        step["value"] = rng.pick(*values.get(kind, (0, 10**6, 19 * 10**6, 10**9)))
    if kind in ("NETWORK_CONNECT", "NETWORK_DISCONNECT"):
        step["network"] = "net"
    elif kind == "SLOT_REMOVED":
        step["value"] = rng.randint(1, 2)
    elif kind == "PARTITION":
        step["groups"] = rng.pick([], [["m-1"], ["m-2", "m-3"]], [["m-2"], ["m-1"]])
    elif kind == "ADDRESS_REUSED":
        step["value"] = rng.randint(0, 2)
        step["network"] = rng.pick("net", "ingress")
        step["groups"] = [] if step["value"] else [[f"{subject[:-1]}{rng.randint(1, 2)}"]]
    elif kind == "BOND_CABLE_STATE":
        step["link"] = {"up": rng.random() < 0.5}
    elif kind == "LINK_STATE":
        step["link"] = {
            "up": rng.random() < 0.7,
            "loss": rng.pick(0.0, 0.01, 0.3),
            "delay_ps": rng.pick(0, 1, 10**6, 10**9),
            "rate_bps": rng.pick(None, 10**7, 10**9),
            "direction": rng.pick("both", "sends", "receives"),
        }
    elif kind == "BACKGROUND_TRAFFIC" and subject in NODES:
        step["link"] = {"direction": rng.pick("sends", "receives")}
    return step


def generate_step(rng: ScenarioRandom) -> Step:
    """Generate a command, a new task, or control traffic on the NICs."""
    kind = rng.pick("begin", "control", *["change"] * 9)
    if kind == "begin":
        return {"begin": rng.pick("web.1", "db.1")}
    if kind == "control":
        return {"control": {name: rng.pick(0.0, 1e6, 19e6, 1e9) for name in NODES}}
    return generate_command_step(rng)


def generate_case(seed: int) -> tuple[str, list[Step]]:
    """Return a scenario's YAML and its steps. A quarter of all cases have no steps."""
    rng = ScenarioRandom(seed)
    text = generate_scenario(rng)
    steps = []
    for _ in range(rng.pick(0, 3, 5, 8)):
        at = rng.pick("0s", "1ms", "50ms", "77777777777ps", "180ms", f"{rng.randint(10, 290)}ms")
        steps.append({"at": at, **generate_step(rng)})
    return text, steps
