"""The claim that the patch of `netsim fix` repairs planted defects, and does nothing else."""

from __future__ import annotations

import random
import shutil
import subprocess
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any

import netsim
from tools.consistency.case import Case
from tools.consistency.claims import Figure, Observation, claim
from tools.consistency.long_run import is_clear_failure, run_longer, run_plain

REPAIRED = Figure("the patched stack meets its goals in long runs", 0.9)
HONEST = Figure("no goal that fix reports as met clearly fails")
APPLIES = Figure("git applies the patch, and Docker accepts the patched stack")
KEEPS_DATA = Figure("the patch leaves the database and the scheduler alone")
NEEDED = Figure("a goal is missed without any one of the changes")
SETTLED = Figure("a second fix proposes nothing")
APPLICATIONS = ("web", "api")
#: The load keeps this many CPUs of each application busy.
BUSY_CPUS = 0.8

Service = dict[str, Any]


def _plant_too_few_replicas(service: Service) -> None:
    service["deploy"] |= {"replicas": 2, "resources": {"limits": {"cpus": "0.35"}}}


def _plant_too_few_workers(service: Service) -> None:
    service["command"] = "gunicorn app:app -b :8000 --workers 1 --threads 2"
    service["deploy"]["replicas"] = 1


def _plant_single_replica(service: Service) -> None:
    service["deploy"] |= {"replicas": 1, "update_config": {"order": "stop-first"}}


def _plant_update_of_all_at_once(service: Service) -> None:
    service["deploy"]["update_config"] = {"parallelism": 0}


DEFECTS: tuple[Callable[[Service], None], ...] = (
    _plant_too_few_replicas,
    _plant_single_replica,
    _plant_too_few_workers,
    _plant_update_of_all_at_once,
)


def generate_problem(seed: int) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return a stack with a defect in one or both applications, and a scenario for it."""
    rng = random.Random(seed)
    services: dict[str, Service] = {
        name: {
            "image": f"example/{name}:1",
            "command": "gunicorn app:app -b :8000 --workers 2 --threads 16",
            "healthcheck": {"test": "true", "interval": "2s", "start_period": "10s"},
            "deploy": {"replicas": rng.randint(3, 4)},
        }
        for name in APPLICATIONS
    }
    services["web"]["ports"] = ["80:8000"]
    first, second = rng.sample(APPLICATIONS, 2)
    DEFECTS[seed % len(DEFECTS)](services[first])
    if rng.random() < 0.5:
        rng.choice(DEFECTS)(services[second])
    services["beat"] = {"image": "example/api:1", "command": "celery -A app beat"}
    services["db"] = {"image": "postgres:16", "volumes": ["data:/var/lib/postgresql/data"]}
    rps = rng.choice([20, 30, 40])
    work = {"cpu": f"{1000 * BUSY_CPUS / rps:.0f}ms", "io_wait": f"{rng.randint(2, 3) / rps:.3f}s"}
    users = {"from": "outside", "to": "web:80", "rate": f"{rps}/s", "connection": "new"}
    scenario = {
        "netsim": 1,
        "stack": "stack.yml",
        "seed": seed,
        "duration": "20s",
        "nodes": {"node": {"count": 3, "role": "manager", "cores": rng.choice([4, 8])}},
        "services": {
            "web": {"work": work, "calls": [{"to": "api", "connection": "new"}]},
            "api": {"work": dict(work), "calls": [{"to": "db"}]},
            "db": {"work": {"cpu": "1ms"}},
        },
        "load": {"users": users | {"timeout": "5s"}},
        "thresholds": ["users.latency.p95 < 1s", "users.errors < 1%"],
    }
    return {"version": "3.8", "services": services, "volumes": {"data": {}}}, scenario


def iter_missed_goals(file: Path, overrides: Mapping[str, object]) -> Iterator[tuple[str, bool]]:
    """Yield each goal that plain runs miss, and whether they do so clearly.

    A goal is the name of an updated service, or "" for the thresholds.
    """
    scenario = netsim.load(file, overrides)
    assert (rate := scenario.load["users"].rate) is not None
    result = run_longer(scenario, rate.peak_per_s)
    if result.status != "pass":
        yield "", any(map(is_clear_failure, result.thresholds))
    for name in APPLICATIONS:
        update = {"at": "2s", "update": {name: {"image": f"example/{name}:2"}}}
        duration = f"{20 + 15 * scenario.services[name].replicas}s"
        event = {"operations": [update], "duration": duration}
        runs = run_plain(netsim.load(file, {**overrides, **event}), 3)
        if failed := runs.failovers[0].failed_requests:
            yield name, failed >= 1


@claim("fix")
def check_fix(case: Case) -> Iterator[Observation]:
    """Fix a generated stack, apply the patch with git, and check it with plain runs."""
    stack, scenario = generate_problem(case.seed)
    case.write("stack.yml", stack)
    file = case.write("problem.yaml", scenario)
    fix = netsim.fix(file, zero_downtime=True, accept=["db"])
    changes = [each.set for each in fix.changes]
    for left_out in changes:
        others = {k: v for each in changes if each is not left_out for k, v in each.items()}
        yield NEEDED.observe(any(iter_missed_goals(file, others)), f"{left_out} of {changes}")
    touched = {key.split(".")[1] for each in changes for key in each}
    yield KEEPS_DATA.observe(touched.isdisjoint({"db", "beat"}), changes)

    commands = [["git", "-C", fix.patch_folder, "apply", "--allow-empty"]]
    if shutil.which("docker"):
        commands.append(["docker", "stack", "config", "-c", str(case.folder / "stack.yml")])
    for command in commands:
        done = subprocess.run(command, input=fix.patch, text=True, capture_output=True, check=False)
        yield APPLIES.observe(done.returncode == 0, done.stderr)

    missed = dict(iter_missed_goals(file, {}))
    claimed = [each.target for each in fix.goals if each.after.status == "pass"]
    yield REPAIRED.observe(not missed, f"{missed} after {changes}")
    yield HONEST.observe(not any(map(missed.get, claimed)), f"{missed} after {changes}")
    again = netsim.fix(file, zero_downtime=True, accept=["db"])
    yield SETTLED.observe(not again.changes, again.diff)
