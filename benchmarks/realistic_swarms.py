"""Generates a heterogeneous swarm. The same arguments always give the same scenario.

Usage: `python -m benchmarks.realistic_swarms {small,medium,large} [SEED] > swarm.yaml`

Each team has a stack with 3 to 5 tiers, two overlay networks and one workload. Traffic follows
Zipf's law, all stacks share an `auth` service, and the node pools average 35% to 50% CPU.

Two weak spots are planted:
- `ledger` has one replica that is pinned to a node. One stack needs it for 30% of its requests.
- One zone has a quarter of the `app` nodes, but the spread preference gives it a third of the work.
"""

import json
import random
import sys
from collections import Counter
from dataclasses import dataclass, field

import yaml

#: Nodes, services, tasks, requests per second and stacks.
SIZES = {
    "small": (30, 40, 300, 2_000, 4),
    "medium": (200, 150, 3_000, 20_000, 12),
    "large": (1_000, 400, 10_000, 100_000, 30),
}
#: Share of the worker nodes, cores, and CPU utilization by request handlers.
POOLS = {
    "edge": (0.11, 2, 0.3),
    "app": (0.45, 4, 0.42),
    "compute": (0.22, 8, 0.42),
    "data": (0.22, 4, 0.35),
}
#: Larger services use DNS round robin, because pooled connections to a VIP reach few tasks.
MAX_VIP_REPLICAS = 8
GLOBAL_SERVICES = ("log-shipper", "node-exporter")


@dataclass
class Service:
    """A service, with the request rate that its callers have added so far."""

    name: str
    pool: str
    networks: list[str]
    cost: float  # CPU time per request, relative to the other services of the pool.
    rps: float = 0.0
    replicas: int = 1
    port: int = 0
    calls: list[dict] = field(default_factory=list)

    def call(self, target, share=1.0, timeout="1s"):
        """Call `target` in a share of the requests."""
        share = round(share, 2)
        self.calls.append({"to": target.name, "share": share, "timeout": timeout})
        target.rps += self.rps * share


def split(total, weights, minimum=0):
    """Divide an integer in proportion to the weights, by largest remainder."""
    exact = [minimum + (total - minimum * len(weights)) * w / sum(weights) for w in weights]
    parts = [int(each) for each in exact]
    for index in sorted(range(len(parts)), key=lambda i: parts[i] - exact[i])[: total - sum(parts)]:
        parts[index] += 1
    return parts


def build_stack(rng, number, size, rps, auth):
    """Return the services of one stack, callers first."""
    team = f"t{number:02}"
    tiers = (5, 4, 3)[(number - 1) % 3]
    front = f"{team}-front"
    back = f"{team}-back"
    gateway = Service(f"{team}-gateway", "edge", [front, "platform"], 1, rps, port=8000 + number)
    gateway.call(auth, 0.3)
    services = [gateway]
    callers = [gateway]
    for kind, count in zip(
        ("web", "api", "core"), split(size - 3, (1, 2, 2)[: tiers - 2], 1), strict=False
    ):
        pool = "compute" if kind == "api" else "app"
        networks = [front, back] if kind == "web" else [back]
        tier = [
            Service(f"{team}-{kind}{i + 1}", pool, [*networks], 0.5 + 1.5 * rng.random())
            for i in range(count)
        ]
        for i, caller in enumerate(callers):
            targets = [each for k, each in enumerate(tier) if k % len(callers) == i or k == 0]
            weights = [1 / (k + 1) for k in range(len(targets))]
            for target, weight in zip(targets, weights, strict=False):
                caller.call(target, weight / sum(weights), "2s" if kind == "web" else "1s")
        services = services + tier
        callers = tier
    cache = Service(f"{team}-cache", "data", [back], 0.15)
    db = Service(f"{team}-db", "data", [back], 2)
    for caller in callers:
        caller.call(cache, 0.8, "500ms")
        caller.call(db, 0.2 + 0.4 * rng.random(), "500ms")
    return [*services, cache, db]


def name_small_zone(seed):
    """Return the zone that has too few `app` nodes."""
    return "abc"[(seed + 1) % 3]


def build_nodes(node_count, seed):
    """Return the node groups."""
    managers = 3 if node_count < 100 else 5
    counts = split(node_count - managers, [pool[0] for pool in POOLS.values()])
    nodes = {
        "manager": {
            "count": managers,
            "role": "manager",
            "cores": 8,
            "labels": {"zone": list("abc")},
        }
    }
    uneven = list(2 * "abc" + "abc".replace(name_small_zone(seed), ""))
    for (pool, (_, cores, _)), count in zip(POOLS.items(), counts, strict=False):
        labels = {"pool": pool, "zone": uneven if pool == "app" else list("abc")}
        nodes[pool] = {
            "count": count,
            "cores": cores,
            "memory": f"{4 * cores}GiB",
            "labels": labels,
        }
    return nodes


def describe_service(service, cpu_s):
    """Return a service's section of the scenario."""
    is_large = service.replicas > MAX_VIP_REPLICAS and not service.port
    return {
        "replicas": service.replicas,
        "networks": service.networks,
        "image": {"name": f"example/{service.name}", "startup_time": "2s", "shutdown_time": "1s"},
        "placement": {
            "constraints": [f"node.labels.pool == {service.pool}"],
            "preferences": [{"spread": "node.labels.zone"}],
        },
        "healthcheck": {"interval": "10s", "timeout": "3s"},
        "update_config": {
            "parallelism": max(1, service.replicas // 4),
            "order": "stop-first" if service.pool == "data" else "start-first",
        },
        "work": {
            "cpu": {"lognormal": {"mean": f"{cpu_s * 1e6:.0f}us"}},
            "workers": 512 if service.port else 64,
        },
        "ulimits": {"nofile": 65536},
        **({"endpoint_mode": "dnsrr"} if is_large else {}),
        **({"ports": [f"{service.port}:80"]} if service.port else {}),
        **({"calls": service.calls} if service.calls else {}),
    }


def generate(size, seed):
    """Return the scenario as a dictionary. `size` is a key of `SIZES`."""
    node_count, service_count, task_count, total_rps, stack_count = SIZES[size]
    rng = random.Random(seed)
    nodes = build_nodes(node_count, seed)
    counts = {pool: nodes[pool]["count"] for pool in POOLS}
    auth = Service("auth", "compute", ["platform"], 0.5)
    ledger = Service("ledger", "data", ["platform"], 0)
    rates = split(total_rps, [1 / (k + 1) for k in range(stack_count)])
    sizes = split(service_count - 2 - len(GLOBAL_SERVICES), [rate**0.5 for rate in rates], 6)
    stacks = [build_stack(rng, k + 1, sizes[k], rates[k], auth) for k in range(stack_count)]
    stacks[int(stack_count * (0.3 + 0.5 * rng.random()))][0].call(ledger, 0.3)
    services = [auth, *(each for stack in stacks for each in stack)]

    cpu_s = {"ledger": 0.0005}
    replicated = task_count - 1 - node_count * len(GLOBAL_SERVICES)
    for pool, tasks in zip(POOLS, split(replicated, [*counts.values()]), strict=False):
        members = [each for each in services if each.pool == pool]
        demands = [each.rps * each.cost for each in members]
        _, cores, utilization = POOLS[pool]
        for each, replicas in zip(
            members,
            split(tasks, [d * (0.9 + 0.2 * rng.random()) for d in demands], 1),
            strict=False,
        ):
            each.replicas = replicas
            cpu_s[each.name] = each.cost * counts[pool] * cores * utilization / sum(demands)

    specs = {}
    addresses = Counter()
    for each in [*services, ledger]:
        attached = [*each.networks, "mesh"] if each.port else each.networks
        addresses.update(dict.fromkeys(attached, each.replicas))
        specs[each.name] = describe_service(each, cpu_s[each.name])
    specs["ledger"]["placement"] = {
        "constraints": [f"node.hostname == data-{1 + int(rng.random() * counts['data'])}"]
    }
    for name in GLOBAL_SERVICES:
        specs[name] = {
            "mode": "global",
            "networks": ["monitoring"],
            "healthcheck": {"test": "pgrep -f collector"},
        }
    addresses["monitoring"] = node_count * len(GLOBAL_SERVICES)
    networks = {
        name: {"subnet": f"10.{100 + k}.0.0/{min(24, 32 - (2 * tasks + node_count).bit_length())}"}
        for k, (name, tasks) in enumerate(addresses.items())
    }
    networks["mesh"]["ingress"] = True
    load = {
        f"users{k + 1:02}": {
            "from": "outside",
            "to": f"{stack[0].name}:{stack[0].port}",
            "rate": f"{rates[k]}/s",
            "connection": {"pool": rates[k]},
            "timeout": "3s",
        }
        for k, stack in enumerate(stacks)
    }
    return {
        "netsim": 1,
        "name": f"{size}-swarm",
        "nodes": nodes,
        "fabric": {"wan": {"label": "zone", "latency": "500us", "rate": "100Gbit"}},
        "outside": {"load_balancer": {"nodes": [f"edge-{k + 1}" for k in range(counts["edge"])]}},
        "networks": networks,
        "services": specs,
        "load": load,
        "thresholds": [
            f"{name}.{rule}" for name in load for rule in ("latency.p99 < 500ms", "errors < 0.1%")
        ],
    }


def generate_yaml(size, seed=1):
    """Return the scenario as YAML text."""
    # Without a round trip, lists that are shared would be written as aliases.
    document = json.loads(json.dumps(generate(size, seed)))
    return yaml.safe_dump(document, sort_keys=False, default_flow_style=None)


if __name__ == "__main__":
    print(generate_yaml(sys.argv[1], *map(int, sys.argv[2:])), end="")
