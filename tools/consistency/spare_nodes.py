"""The check that the calculated count of spare nodes agrees with `netsim plan`."""

from __future__ import annotations

import math
import random
from collections.abc import Iterator
from typing import NamedTuple

import yaml

import netsim
from tools.consistency.case import Case
from tools.consistency.registry import Figure, Observation, consistency_check

IS_CONFIRMED = Figure("the calculated spare nodes are within one or 10% of a plan's", at_least=0.8)


class Counts(NamedTuple):
    """The workers that a scenario has, and those that it needs by each method."""

    now: int
    calculated: int
    planned: int

    @property
    def is_confirmed(self) -> bool:
        """Whether the spare nodes agree to within one node or 10%."""
        return abs(self.calculated - self.planned) <= max(1, 0.1 * (self.now - self.planned))


def generate_scenario(seed: int) -> str:
    """Return a chain of services on workers that are 15% to 40% busy, with or without zones."""
    rng = random.Random(seed)
    cores = rng.choice([2, 4])
    count = rng.randint(6, 14)
    zones = ", labels: {zone: [a, b, c]}" if rng.random() < 0.5 else ""
    cpus_ms = [rng.choice([40, 80, 160]) for _ in range(rng.randint(1, 2))]
    busy_cpus = rng.uniform(0.15, 0.4) * cores * count
    rate = round(1000 * busy_cpus / sum(cpus_ms))
    lines = [
        f"netsim: 1\nseed: {seed}\nduration: 60s\nnodes:",
        f"  manager: {{count: 3, role: manager, availability: drain, cores: 2{zones}}}",
        f"  worker: {{count: {count}, cores: {cores}{zones}}}",
        "services:",
    ]
    for index, cpu_ms in enumerate(cpus_ms):
        used = rate * cpu_ms / 1000
        replicas = max(3, math.ceil(used * rng.uniform(1.5, 4)))
        settings = [
            f"replicas: {replicas}",
            f"work: {{cpu: {{lognormal: {{mean: {cpu_ms}ms, cv: {rng.choice([0.3, 0.7, 1])}}}}}, "
            "workers: 32}",
        ]
        if rng.random() < 0.3:
            reserved = used / replicas * rng.uniform(1, 1.5)
            settings.append(f"resources: {{reservations: {{cpus: {reserved:.2f}}}}}")
        if zones and rng.random() < 0.7:
            settings.append("placement: {preferences: [{spread: node.labels.zone}]}")
        if index == 0:
            settings.append('ports: ["80:80"]')
        if index + 1 < len(cpus_ms):
            connection = rng.choice(["new", "{pool: 16, max_age: 10s}"])
            settings.append(f"calls: [{{to: s{index + 1}, connection: {connection}, timeout: 8s}}]")
        lines.append(f"  s{index}: {{{', '.join(settings)}}}")
    limit_ms = round(sum(cpus_ms) * rng.uniform(6, 12)) + 50
    lines += [
        "outside: {load_balancer: {healthcheck: {interval: 2s, failures: 2}}}",
        f'load: {{users: {{from: outside, to: "s0:80", rate: {rate}/s, connection: new, '
        "timeout: 10s}}",
        f"thresholds: [users.latency.p99 < {limit_ms}ms, users.errors < 1%]",
    ]
    return "\n".join(lines)


@consistency_check("spare-nodes")
def check_spare_nodes(case: Case) -> Iterator[Observation]:
    """Count the workers that a swarm needs, by calculation and by simulation."""
    case.draw_scenario(lambda seed: yaml.safe_load(generate_scenario(seed)))
    scenario = case.file
    sizing = netsim.run(scenario, effort="verdict").summary.sizing
    assert sizing is not None
    has_zones = sizing.tolerance == "zone"
    plan = netsim.plan(scenario, min_nodes="worker", n_plus=int(not has_zones), zone_down=has_zones)
    workers = sizing.groups["worker"]
    planned = min(workers.count, round(plan.summary.value or workers.count))
    counts = Counts(workers.count, workers.needed, planned)
    yield IS_CONFIRMED.observe(counts.is_confirmed, counts)
