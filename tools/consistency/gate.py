"""The check that `netsim compare --fail-on regression` separates harm from noise.

Ten healthy deployments, five as scenarios and five as stack files, are each changed in ten harmful
and ten harmless ways. If the gate passes a harmful change, long explicit runs of the crash, update
or load that should expose it decide whether it really does harm in that deployment.

Each seed stands for one change to one deployment, so 200 consecutive seeds cover them all.
"""

from __future__ import annotations

import math
import tempfile
from collections.abc import Callable, Iterator
from dataclasses import asdict, dataclass, replace
from functools import cache
from itertools import product
from pathlib import Path
from typing import Any, Literal, NamedTuple

import yaml

import netsim
from tools.consistency.case import Case
from tools.consistency.registry import Figure, Observation, consistency_check

CATCHES_HARM = Figure("the gate fails a change that does harm")
NO_FALSE_ALARM = Figure("the gate passes a harmless change")
#: An explicit run shows harm if this many times more requests fail, or the latency is this much
#: higher, than without the change.
MIN_HARM_FACTOR = 1.5
#: It also takes this many more failed requests per run.
MIN_EXTRA_FAILED_REQUESTS = 20
EXPLICIT_RUNS = 5


@dataclass(frozen=True)
class Deployment:
    """An application service with optional proxy and cache, on three managers and some workers."""

    is_stack: bool = False
    workers: int = 0
    replicas: int = 3
    cpu_ms: float = 20
    rps: int = 30
    users: int = 0
    has_proxy: bool = False
    has_cache: bool = False
    cpu_limit: float = 1.0
    managers: int = 3
    threads: int = 16
    memory_limit: str = "512M"
    has_healthcheck: bool = True
    is_pinned: bool = False
    max_per_node: int = 0
    updates_all_at_once: bool = False
    seed: int = 1
    duration: str = "20s"
    title: str = "shop"
    service: str = "app"
    workload: str = "users"
    group: str = "manager"
    tag: str = "1"
    port: int = 80
    label: str = "blue"

    def write(self, folder: Path, **extra: object) -> Path:
        """Write the scenario, and the stack file if there is one. `extra` adds scenario keys."""
        services = self._build_services()
        scenario = {
            "netsim": 1,
            "name": self.title,
            "seed": self.seed,
            "runs": 3,
            "duration": self.duration,
            "nodes": {
                group: {"count": count, "role": role, "cores": 4, "labels": {"team": self.label}}
                for group, role, count in (
                    (self.group, "manager", self.managers),
                    ("worker", "worker", self.workers),
                )
                if count
            },
            "outside": {"load_balancer": {"healthcheck": {"interval": "2s"}}},
            "services": services,
            "load": {self.workload: self._build_workload()},
            **extra,
        }
        if self.is_stack:
            stack = {name: _move_stack_keys(service) for name, service in services.items()}
            (folder / "stack.yml").write_text(yaml.safe_dump({"services": stack}))
            scenario["stack"] = "stack.yml"
        (folder / "scenario.yaml").write_text(yaml.safe_dump(scenario))
        return folder / "scenario.yaml"

    def build_image(self, tag: str) -> dict[str, str]:
        """Return the application's image, which takes 8 s to start."""
        return {"name": f"registry.example/shop:{tag}", "startup_time": "8s"}

    def _build_workload(self) -> dict[str, Any]:
        target = "proxy" if self.has_proxy else self.service
        load: dict[str, Any] = {"rate": f"{self.rps}/s"}
        if self.users:
            load = {"users": self.users, "think_time": {"exponential": {"mean": "1s"}}}
        return {"from": "outside", "to": f"{target}:{self.port}", "timeout": "2s", **load}

    def _build_services(self) -> dict[str, dict[str, Any]]:
        cpu = {"lognormal": {"mean": f"{self.cpu_ms:g}ms", "cv": 0.5}}
        placement: dict[str, Any] = {}
        if self.is_pinned:
            placement["constraints"] = [f"node.hostname == {self.group}-2"]
        if self.max_per_node:
            placement["max_replicas_per_node"] = self.max_per_node
        app: dict[str, Any] = {
            "image": self.build_image(self.tag),
            "replicas": self.replicas,
            "resources": {"limits": {"cpus": f"{self.cpu_limit:g}", "memory": self.memory_limit}},
            "memory": {"base": "200MiB"},
            "placement": placement,
            "update_config": {"order": "stop-first", "parallelism": 0}
            if self.updates_all_at_once
            else {"order": "start-first"},
            "work": {"cpu": cpu, "io_wait": "30ms", "workers": self.threads},
        }
        if self.has_healthcheck:
            app["healthcheck"] = {"test": "test -f ready", "interval": "2s", "start_period": "20s"}
        services = {self.service: app}
        if self.has_cache:
            app["calls"] = [{"to": "cache", "timeout": "500ms"}]
            services["cache"] = {"image": {"name": "cache:1"}, "replicas": 2}
        if self.has_proxy:
            calls = [{"to": self.service, "timeout": "1s"}]
            services["proxy"] = {"image": {"name": "proxy:1"}, "replicas": 2, "calls": calls}
        services["proxy" if self.has_proxy else self.service]["ports"] = [f"{self.port}:8080"]
        return services


def _move_stack_keys(service: dict[str, Any]) -> dict[str, Any]:
    """Remove the keys that belong in a stack file from a service, and return them in its form."""
    deploy = ("replicas", "resources", "placement", "update_config")
    return {
        "image": service["image"].pop("name"),
        "deploy": {key: service.pop(key) for key in deploy if key in service},
        **{key: service.pop(key) for key in ("ports", "healthcheck") if key in service},
    }


DEPLOYMENTS = {
    "three-managers": Deployment(),
    "with-workers": Deployment(workers=2, replicas=5, rps=40),
    "behind-proxy": Deployment(has_proxy=True, rps=20),
    "closed-loop": Deployment(users=30),
    "busy": Deployment(replicas=6, cpu_limit=0.5, cpu_ms=40, rps=40),
    "stack": Deployment(is_stack=True, cpu_ms=30, rps=20),
    "stack-with-cache": Deployment(is_stack=True, has_cache=True, rps=20),
    "stack-with-worker": Deployment(is_stack=True, workers=1, replicas=4, cpu_limit=2),
    "stack-small-tasks": Deployment(is_stack=True, replicas=6, cpu_limit=0.25, cpu_ms=10),
    "stack-quiet": Deployment(is_stack=True, replicas=2, cpu_ms=50, rps=5),
}
Exposure = Literal["load", "crash", "leader", "update"]


class Mutation(NamedTuple):
    """A change to a deployment, and what exposes its harm. None marks a harmless change."""

    apply: Callable[[Deployment], Deployment]
    exposure: Exposure | None = None


def _set(**values: Any) -> Callable[[Deployment], Deployment]:
    return lambda deployment: replace(deployment, **values)


def _fill_all_nodes(old: Deployment) -> Deployment:
    return replace(old, max_per_node=math.ceil(old.replicas / (old.managers + old.workers)))


MUTATIONS = {
    "one replica fewer": Mutation(lambda old: replace(old, replicas=old.replicas - 1), "load"),
    "half the CPU limit": Mutation(lambda old: replace(old, cpu_limit=old.cpu_limit / 2), "load"),
    "25% more CPU time": Mutation(lambda old: replace(old, cpu_ms=old.cpu_ms * 1.25), "load"),
    "one worker thread": Mutation(_set(threads=1), "load"),
    "memory limit too low": Mutation(_set(memory_limit="128M"), "load"),
    "pinned to a node": Mutation(_set(is_pinned=True), "crash"),
    "two managers": Mutation(_set(managers=2), "leader"),
    "no health check": Mutation(_set(has_healthcheck=False), "update"),
    "update all at once": Mutation(_set(updates_all_at_once=True), "update"),
    "tight max_replicas_per_node": Mutation(_fill_all_nodes, "update"),
    "seed 2": Mutation(_set(seed=2)),
    "seed 3": Mutation(_set(seed=3)),
    "scenario name": Mutation(_set(title="store")),
    "service name": Mutation(_set(service="web")),
    "workload name": Mutation(_set(workload="visitors")),
    "node names": Mutation(_set(group="host")),
    "node label": Mutation(_set(label="green")),
    "image tag": Mutation(_set(tag="2")),
    "published port": Mutation(_set(port=8000)),
    "longer duration": Mutation(_set(duration="30s")),
}


class Outcome(NamedTuple):
    """The gate's decision on one change, with the metrics, failures and findings behind it."""

    mutation: str
    category: Literal["caught", "missed", "no harm", "false alarm", "passed"]
    reasons: list[str]


def _run(deployment: Deployment, effort: int, **extra: object) -> netsim.Result:
    """Simulate a deployment. Effort 1 adds the max load, and effort 2 the failure matrix."""
    with tempfile.TemporaryDirectory() as folder:
        file = deployment.write(Path(folder), **extra)
        return netsim.run(file, effort="quick" if effort else "verdict", failure_matrix=effort > 1)


def shows_harm(before: Deployment, after: Deployment, exposure: Exposure, max_rps: float) -> bool:
    """Return whether long explicit runs of a crash, an update or 90% of `max_rps` show harm."""
    extra: dict[str, object] = {"duration": "3m", "runs": EXPLICIT_RUNS}
    if exposure == "load":
        rps = round(0.9 * max_rps)
        before = replace(before, rps=rps, users=0)
        after = replace(after, rps=rps, users=0)
    elif exposure == "update":
        update = {before.service: {"image": before.build_image("next")}}
        extra["operations"] = [{"at": "5s", "update": update}]
    else:
        target = "leader" if exposure == "leader" else f"{before.group}-2"
        extra["faults"] = [{"at": "5s", "crash": target}]
    old, new = (_run(each, 0, **extra) for each in (before, after))
    if old.failovers and old.failovers[0].outcome == "recovered" != new.failovers[0].outcome:
        return True
    a, b = (result.workload_metrics[before.workload] for result in (old, new))
    old_p99_s, new_p99_s = (each.latency_s["p99"].value or math.inf for each in (a, b))
    max_failed = MIN_HARM_FACTOR * a.failed + EXPLICIT_RUNS * MIN_EXTRA_FAILED_REQUESTS
    return new_p99_s > MIN_HARM_FACTOR * old_p99_s or b.failed > max_failed


def _list_regressions(before: Deployment, after: Deployment, efforts: range) -> list[str]:
    """Return what the gate objects to, at the lowest of the efforts at which it objects at all.

    More effort only adds reasons to fail, so stopping early saves time and changes no decision.
    """
    for effort in efforts:
        comparison = netsim.compare(_run_baseline(before), _run(after, effort))
        if comparison.regression:
            problems = (*comparison.new_failures, *comparison.new_findings)
            return [each.metric for each in comparison.regressions] + [p.code for p in problems]
    return []


@cache
def _run_baseline(deployment: Deployment) -> netsim.Result:
    result = _run(deployment, 2)
    assert result.status == "pass"
    return result


def try_mutations(deployment: Deployment, mutations: list[str]) -> Iterator[Outcome]:
    """Compare a healthy deployment with each of the named changes to it."""
    for name in mutations:
        change, exposure = MUTATIONS[name]
        efforts = range(3) if exposure else range(2, 3)
        reasons = _list_regressions(deployment, change(deployment), efforts)
        if exposure is None:
            yield Outcome(name, "false alarm" if reasons else "passed", reasons)
        elif reasons:
            yield Outcome(name, "caught", reasons)
        else:
            capacity = _run_baseline(deployment).summary.capacity
            max_rps = (capacity.rps.value or 0.0) if capacity else 0.0
            is_harmful = shows_harm(deployment, change(deployment), exposure, max_rps)
            yield Outcome(name, "missed" if is_harmful else "no harm", reasons)


def _choose_change(seed: int) -> dict[str, Any]:
    pairs = list(product(DEPLOYMENTS.values(), MUTATIONS))
    deployment, mutation = pairs[seed % len(pairs)]
    return {"deployment": asdict(deployment), "mutation": mutation}


@consistency_check("gate", max_seeds=len(DEPLOYMENTS) * len(MUTATIONS))
def check_gate(case: Case) -> Iterator[Observation]:
    """Compare one deployment with one change to it."""
    change = case.draw(_choose_change)
    mutation = change["mutation"]
    (outcome,) = try_mutations(Deployment(**change["deployment"]), [mutation])
    if outcome.category != "no harm":
        figure = CATCHES_HARM if MUTATIONS[mutation].exposure else NO_FALSE_ALARM
        yield figure.observe(outcome.category in ("caught", "passed"), outcome)
