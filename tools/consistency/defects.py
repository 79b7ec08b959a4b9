"""Healthy scenarios, and the defects that can be planted in them.

Each defect returns the cause that follows from what it changed. It never reads a result.
"""

from __future__ import annotations

import random
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, NamedTuple

from tools.consistency.scenarios import Keys

#: Each is a chain of calls behind the service `edge`, with a separate workload and network.
BRANCHES = ("shop", "blog")
TIERS = ("web", "api", "store", "db")
#: The kernel settings of the host profiles that defects use, by file name.
KERNEL_BY_PROFILE = {
    "dns-race.yaml": {"insert_race": 0.5},
    "few-ports.yaml": {"ip_local_port_first": 50000, "ip_local_port_last": 50019},
    "small-conntrack.yaml": {"nf_conntrack_max": 64},
}


class Expected(NamedTuple):
    """The code of the right cause, and the names that are right for its place."""

    code: str
    places: tuple[str, ...]


@dataclass
class Site:
    """A place for a defect: a service in a branch, the call to it, and the nodes of both.

    The service and its caller each run on a node group of their name. A defect of one branch's
    nodes therefore cannot hide a defect in the other.
    """

    scenario: Keys
    rng: random.Random
    branch: str
    caller: str
    name: str
    rps: int

    @property
    def service(self) -> Any:
        """The keys of the service."""
        return self.scenario["services"][self.name]

    @property
    def call(self) -> Any:
        """The keys of the call to it."""
        return self.scenario["services"][self.caller]["calls"][0]

    @property
    def group(self) -> Any:
        """The keys of its node group, which has one task on each node."""
        return self.scenario["nodes"][f"{self.name}-host"]

    @property
    def nodes(self) -> tuple[str, ...]:
        """The nodes in that group."""
        return tuple(f"{self.name}-host-{n + 1}" for n in range(self.group["count"]))

    def draw_overload(self, servers: float) -> str:
        """Return a time per request that is too long for this many servers in each task."""
        total = servers * self.service["replicas"]
        return f"{round(1000 * self.rng.uniform(1.5, 2.5) * total / self.rps)}ms"

    def add_event(self, section: str, **keys: Any) -> None:
        """Add a fault or an operation at a random time."""
        self.scenario.setdefault(section, []).append({"at": f"{self.rng.randint(3, 8)}s", **keys})

    def break_node(self, code: str, verb: str, **keys: Any) -> Expected:
        """Add a fault of one of the nodes."""
        node = self.rng.choice(self.nodes)
        self.call.setdefault("timeout", "1s")  # Waiting forever would be a second defect.
        self.add_event("faults", **{verb: node, "for": "10s"}, **keys)
        return Expected(code, (node,))

    def update(self, **image: str) -> None:
        """Set keys of the service's image, and deploy it again."""
        self.service["image"] = image
        self.add_event("operations", update={self.name: {"force": True}})

    def expect(self, code: str) -> Expected:
        """Return a cause at the service."""
        return Expected(code, (self.name,))


def generate_healthy(rng: random.Random) -> list[Site]:
    """Return a site in each branch of a new, lightly loaded scenario, which they share."""
    edge = {"replicas": 2, "ports": ["80:80"], "networks": list(BRANCHES), "routes": {}}
    scenario = {
        "netsim": 1,
        "duration": "30s",
        "warmup": "1s",
        "nodes": {"main": {"role": "manager", "count": 3, "labels": {"for": "main"}}},
        "outside": {"load_balancer": {"nodes": ["main-1", "main-2", "main-3"]}},
        "networks": {name: {"encrypted": rng.random() < 0.2} for name in BRANCHES},
        "services": {"edge": edge | {"work": {"cpu": "200us"}} | _place("main")},
        "load": {},
    }
    return [_add_branch(scenario, rng, branch) for branch in rng.sample(BRANCHES, 2)]


def _place(label: str) -> Keys:
    return {"placement": {"constraints": [f"node.labels.for == {label}"]}}


def _add_branch(scenario: Keys, rng: random.Random, branch: str) -> Site:
    names = [f"{branch}-{tier}" for tier in TIERS[: rng.randint(2, 4)]]
    depth = rng.randrange(1, len(names))
    rps = rng.choice((10, 15, 20))
    for index, name in enumerate(names):
        replicas = rng.choice((2, 2, 3))
        has_own_nodes = index in (depth - 1, depth)
        work: Keys = {"cpu": {"exponential": {"mean": rng.choice(("500us", "2ms"))}}}
        work |= rng.choice(({}, {"io_wait": "5ms"}, {"threads": 1}))
        if index != depth and rng.random() < 0.4:  # These fill up when a callee is slow.
            work["workers"] = rng.choice((8, 32))
        scenario["services"][name] = {
            "replicas": replicas,
            "networks": [branch],
            "endpoint_mode": rng.choice(("vip", "vip", "dnsrr")),
            "work": work,
            "calls": [_draw_call(rng, callee) for callee in names[index + 1 : index + 2]],
            **_place(name if has_own_nodes else "main"),
        }
        if has_own_nodes:
            scenario["nodes"][f"{name}-host"] = {"count": replicas, "labels": {"for": name}}
    scenario["services"]["edge"]["routes"][f"/{branch}"] = {"calls": [_draw_call(rng, names[0])]}
    scenario["load"][branch] = {
        "from": "outside",
        "to": f"edge:80/{branch}",
        "rate": f"{rps}/s",
        "timeout": rng.choice(("2s", "3s")),
        "connection": rng.choice(("new", {"pool": 200})),
    }
    return Site(scenario, rng, branch, names[depth - 1], names[depth], rps)


def _draw_call(rng: random.Random, callee: str) -> Keys:
    call = {"to": callee, "connection": rng.choice(("new", {"pool": 32}, {"pool": 128}))}
    if rng.random() < 0.7:
        call["timeout"] = rng.choice(("1s", "2s", "5s"))
    if rng.random() < 0.35:
        call["retries"] = {"max": rng.choice((1, 2)), "backoff": rng.choice(("10ms", "100ms"))}
    return call


Defect = Callable[[Site], Expected]
DEFECTS: dict[str, Defect] = {}


def _defect(plant: Defect) -> Defect:
    return DEFECTS.setdefault(plant.__name__.lstrip("_"), plant)


@_defect
def _few_workers(site: Site) -> Expected:
    site.service["work"] |= {"workers": 1, "io_wait": site.draw_overload(1)}
    return site.expect("workers")


@_defect
def _single_thread(site: Site) -> Expected:
    site.service["work"] |= {"threads": 1, "cpu": site.draw_overload(1)}
    return site.expect("threads")


@_defect
def _low_cpu_limit(site: Site) -> Expected:
    site.service["resources"] = {"limits": {"cpus": 0.1}}
    site.service["work"]["cpu"] = site.draw_overload(0.1)
    return site.expect("cpu_limit")


@_defect
def _small_nodes(site: Site) -> Expected:
    site.group["cores"] = 1
    site.service["work"] = {"cpu": site.draw_overload(1)}
    return Expected("cpu", site.nodes)


@_defect
def _slow_link(site: Site) -> Expected:
    site.group["nic"] = {"rate": "2Mbit"}
    site.call["response_size"] = f"{400_000 * len(site.nodes) // site.rps}B"  # 3.2 Mbit/s each.
    return Expected("link", site.nodes)


@_defect
def _connection_limit(site: Site) -> Expected:
    site.service["work"] |= {"connections": 1, "io_wait": site.draw_overload(1)}
    return site.expect("connections")


@_defect
def _small_pool(site: Site) -> Expected:
    site.scenario["services"][site.caller]["replicas"] = 1
    site.call["connection"] = {"pool": 1}
    site.service["work"]["io_wait"] = f"{2000 // site.rps}ms"
    return Expected("client_pool", (site.caller,))


@_defect
def _short_timeout(site: Site) -> Expected:
    site.service["work"]["io_wait"] = {"exponential": {"mean": "150ms"}}
    site.call["timeout"] = "100ms"
    return site.expect("timeout")


@_defect
def _lost_dns_queries(site: Site) -> Expected:
    site.scenario["nodes"][f"{site.caller}-host"]["profile"] = "dns-race.yaml"
    site.call["connection"] = "new"
    return site.expect("dns")


@_defect
def _few_ports(site: Site) -> Expected:
    site.scenario["nodes"][f"{site.caller}-host"]["profile"] = "few-ports.yaml"
    site.call["connection"] = "new"
    return Expected("ports", (site.caller,))


@_defect
def _small_conntrack_table(site: Site) -> Expected:
    group = site.scenario["nodes"][f"{site.caller}-host"]
    group["profile"] = "small-conntrack.yaml"
    site.call["connection"], site.service["endpoint_mode"] = "new", "vip"
    nodes = tuple(f"{site.caller}-host-{n + 1}" for n in range(group["count"]))
    return Expected("conntrack", nodes)


@_defect
def _small_mtu(site: Site) -> Expected:
    site.group["nic"] = {"mtu": 1400}
    site.call["request_size"] = "16KiB"
    return Expected("mtu", (site.branch,))


@_defect
def _low_memory_limit(site: Site) -> Expected:
    site.service["resources"] = {"limits": {"memory": "256M"}}
    site.service["memory"] = {"base": "100M", "per_request": "40M"}
    site.service["work"]["io_wait"] = site.draw_overload(0.6)
    return site.expect("memory")


@_defect
def _full_queue(site: Site) -> Expected:
    queue = f"{site.branch}-jobs"
    site.scenario.setdefault("queues", {})[queue] = {"at": site.name, "size": 10}
    site.service.update(replicas=1, calls=[])
    site.call["publish"] = queue
    del site.call["to"]
    consumer = {"consume": queue, "work": {"workers": 1, "io_wait": "500ms"}} | _place("main")
    site.scenario["services"][f"{site.branch}-consumer"] = consumer | {"networks": [site.branch]}
    return Expected("queue_full", (site.name, queue))


@_defect
def _low_rate_limit(site: Site) -> Expected:
    site.call["rate_limit"] = {"rate": "2/s", "burst": 2}
    return Expected("rate_limit", (site.caller,))


@_defect
def _low_concurrency_limit(site: Site) -> Expected:
    site.call["limit"] = {"concurrency": 1}
    site.service["work"]["io_wait"] = "200ms"
    return Expected("concurrency_limit", (site.caller,))


@_defect
def _crash(site: Site) -> Expected:
    return site.break_node("undetected_node", "crash")


@_defect
def _link_down(site: Site) -> Expected:
    return site.break_node("link_down", "link_down")


@_defect
def _lossy_link(site: Site) -> Expected:
    return site.break_node("packet_loss", "link", loss="40%")


@_defect
def _firewall(site: Site) -> Expected:
    return site.break_node("blocked", "block", traffic="vxlan")


@_defect
def _partition(site: Site) -> Expected:
    expected = site.break_node("partition", "partition")
    groups = site.scenario["nodes"]
    nodes = {f"{name}-{n + 1}" for name in groups for n in range(groups[name]["count"])}
    alone = set(expected.places)
    site.scenario["faults"][-1]["partition"] = [sorted(alone), sorted(nodes - alone)]
    return expected


@_defect
def _killed_task(site: Site) -> Expected:
    site.service["work"]["io_wait"] = "400ms"
    site.add_event("faults", kill_task=f"{site.name}.{site.rng.randint(1, 2)}")
    return site.expect("task_stopped")


@_defect
def _degraded_task(site: Site) -> Expected:
    symptom = site.rng.choice(({"errors": "100%"}, {"delay": "4s"}))
    site.add_event("faults", degrade_task=f"{site.name}.{site.rng.randint(1, 2)}", **symptom)
    return site.expect("degraded_task")


@_defect
def _no_health_check(site: Site) -> Expected:
    site.service["update_config"] = {"order": "start-first", "parallelism": 0}
    site.update(startup_time="12s", shutdown_time="1s")
    return site.expect("not_ready")


@_defect
def _single_replica(site: Site) -> Expected:
    site.service.update(replicas=1, healthcheck={"interval": "2s", "start_period": "20s"})
    site.update(startup_time="4s", shutdown_time="1s")
    return site.expect("single_replica")


@_defect
def _address_resolved_once(site: Site) -> Expected:
    site.service.update(endpoint_mode="dnsrr", update_config={"order": "start-first"})
    site.call.update(to=f"tasks.{site.name}", discovery="once")
    site.update(shutdown_time="1s")
    return site.expect("stale_backends")


@_defect
def _pinned_to_drained_node(site: Site) -> Expected:
    node = site.rng.choice(site.nodes)
    site.service["placement"] = {"constraints": [f"node.hostname == {node}"]}
    site.service["image"] = {"shutdown_time": "1s"}
    site.add_event("operations", drain=node)
    return site.expect("no_suitable_node")


@_defect
def _scaled_to_zero(site: Site) -> Expected:
    site.service["image"] = {"shutdown_time": "1s"}
    site.add_event("operations", scale={site.name: 0})
    return site.expect("no_backend")
