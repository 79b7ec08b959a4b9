"""Generates IPVS test cases for a real kernel. `record_ipvs_traces.py` describes their format."""

from __future__ import annotations

import random

from validation.uml import SCHEDULERS

#: The sysctls that Docker sets in its load balancer namespaces.
DOCKER_SYSCTLS = {"conn_reuse_mode": 0, "expire_nodest_conn": 1, "expire_quiescent_template": 1}
FLAGS_BY_SCHEDULER = {"sh": ("", "sh-port", "sh-fallback"), "mh": ("", "mh-port", "mh-fallback")}


def generate_tcp_cases(
    seed: int, cases_per_scheduler: int, schedulers: tuple[str, ...] = SCHEDULERS
) -> list[dict]:
    """Generate random TCP cases that open and close connections and change destinations."""
    rng = random.Random(seed)
    cases = []
    port = 20000
    for scheduler in schedulers:
        for k in range(cases_per_scheduler):
            numbers = rng.sample(range(1, 9), rng.randint(2, 6))
            even = scheduler in ("rr", "lc")
            case: dict = {
                "scheduler": scheduler,
                "dests": [[n, 1 if even else rng.choice([1, 1, 2, 3, 5, 40])] for n in numbers],
            }
            choices = FLAGS_BY_SCHEDULER.get(scheduler, ("",))
            if choices[k % len(choices)]:
                case["flags"] = choices[k % len(choices)]
            elif rng.random() < 0.3:
                case["u"] = rng.randint(2, 6)
            present = set(numbers)
            ops = []
            opened = 0
            open_connections = []
            for _ in range(70):
                roll = rng.random()
                if roll < 0.64 or not open_connections:
                    ops.append(["open", opened, rng.randint(1, 24), port])
                    open_connections.append(opened)
                    opened = opened + 1
                    port = port + 1 if port < 60000 else 20000
                elif roll < 0.84:
                    ops.append(
                        ["close", open_connections.pop(rng.randrange(len(open_connections)))]
                    )
                elif roll < 0.91:
                    ops.append(["weight", rng.choice(sorted(present)), rng.choice([0, 1, 2, 4, 6])])
                elif roll < 0.955 and len(present) < 8:
                    ops.append(
                        [
                            "add",
                            rng.choice(sorted(set(range(1, 9)) - present)),
                            rng.choice([0, 1, 3]),
                        ]
                    )
                    present.add(ops[-1][1])
                elif present:
                    ops.append(["del", rng.choice(sorted(present))])
                    present.discard(ops[-1][1])
                if not present:
                    ops.append(["add", 1, 1])
                    present.add(1)
            cases.append({**case, "ops": ops})
    return cases


def generate_udp_cases(seed: int, cases_per_scheduler: int) -> list[dict]:
    """Generate random UDP cases in which every datagram has a new source port."""
    cases = generate_tcp_cases(
        seed, cases_per_scheduler, ("rr", "wrr", "lc", "wlc", "sed", "nq", "ovf", "sh")
    )
    return [{**case, "udp": True} for case in cases]


def generate_persistence_cases(seed: int, count: int) -> list[dict]:
    """Generate random cases for persistent services, some of them with a client netmask.

    No wait ends close to the expiry of a template, so timing jitter does not change the result.
    """
    rng = random.Random(seed)
    cases = []
    port = 20000
    for k in range(count):
        numbers = rng.sample(range(1, 9), 4)
        ops = []
        opened = 0
        open_connections = []
        waits = 0
        while len(ops) < 36:
            roll = rng.random()
            if roll < 0.5 or not open_connections:
                ops.append(["open", opened, rng.randint(1, 12), port])
                open_connections.append(opened)
                opened = opened + 1
                port = port + 1
            elif roll < 0.68:
                ops.append(["close", open_connections.pop(rng.randrange(len(open_connections)))])
            elif roll < 0.8 and waits < 6:
                ops += [["wait", 1.6], ["templates"]]
                waits += 1
            elif roll < 0.93:
                ops.append(["weight", rng.choice(numbers), rng.choice([0, 0, 1, 2])])
            else:
                ops.append(["templates"])
        cases.append(
            {
                "scheduler": ("rr", "wlc", "wrr")[k % 3],
                "dests": [[n, 1] for n in numbers],
                "persistent": 4,
                "mask": (32, 30, 32, 29)[k % 4],
                "sysctls": {"expire_quiescent_template": k // 2 % 2},
                "ops": ops,
            }
        )
    return cases


def generate_port_reuse_cases(seed: int, count: int) -> list[dict]:
    """Generate cases that reuse source ports whose IPVS entry is still in TIME_WAIT."""
    rng = random.Random(seed)
    cases = []
    port = 30000
    for k in range(count):
        numbers = rng.sample(range(1, 9), 4)
        ops = []
        opened = 0
        open_connections = []
        closed_ports = []
        for _ in range(50):
            roll = rng.random()
            if closed_ports and roll < 0.3:
                source, used = closed_ports.pop(rng.randrange(len(closed_ports)))
                ops.append(["open", opened, source, used])
                open_connections.append((opened, source, used))
                opened += 1
            elif roll < 0.55 or not open_connections:
                ops.append(["open", opened, rng.randint(1, 24), port])
                open_connections.append((opened, *ops[-1][2:]))
                opened = opened + 1
                port = port + 1
            elif roll < 0.85:
                conn, source, used = open_connections.pop(rng.randrange(len(open_connections)))
                ops.append(["hang_up", conn])
                closed_ports.append((source, used))
            else:
                ops.append(["weight", rng.choice(numbers), rng.choice([0, 0, 1, 2])])
        ops += [["wait", 1], ["entries"]]
        settings = (
            DOCKER_SYSCTLS,
            {},
            {**DOCKER_SYSCTLS, "expire_nodest_conn": 0},
            {"expire_nodest_conn": 1},
        )[k % 4]
        cases.append(
            {
                "scheduler": ("rr", "wlc", "sed")[k % 3],
                "dests": [[n, 1] for n in numbers],
                "sysctls": {"conn_reuse_mode": 1, **settings},
                "ops": ops,
            }
        )
    return cases


def make_drop_entry_case() -> dict:
    """Return a case in which drop_entry removes idle connections older than 60 s."""
    ops = [["open", i, 1 + i % 24, 24000 + i] for i in range(400)] + [
        ["entries"],
        ["wait", 50],
        ["entries"],
    ]
    ops += [["wait", 10], ["entries"]] * 10
    return {"scheduler": "rr", "sysctls": {"drop_entry": 3}, "dests": [[1, 1], [2, 1]], "ops": ops}
