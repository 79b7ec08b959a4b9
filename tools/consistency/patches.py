"""The check that a patch of `fix` or `plan` takes nothing from the user's files in silence."""

from __future__ import annotations

import random
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml

import netsim
from tools.consistency.case import Case
from tools.consistency.registry import Figure, Observation, consistency_check
from tools.consistency.scenarios import Keys

IS_EXPLAINED = Figure("a patch removes no constraint, key or comment without a step that says why")
HAS_PATCH = Figure("an overloaded or oversized stack gets a patch", at_least=0.5)

#: For a key that a patch may remove, the codes of the messages of which one must say so.
EXCUSES = {
    "constraints": ("change.remove_constraints",),
    "price": ("change.price_unknown", "change.list_price", "change.machine"),
    "cores": ("change.machine",),
    "memory": ("change.machine",),
}
COMMANDS = ("fix", "load", "fix n-plus", "min-nodes", "cheapest")


def generate_files(seed: int) -> Keys:
    """Return a stack with constraints, commands and comments, and a scenario with its prices."""
    rng = random.Random(seed)
    own = rng.choice(["node.labels.tier == jobs", "node.hostname == jobs-1"])
    limits = rng.choice(["", ', resources: {limits: {cpus: "1", memory: 512M}}'])
    reserved = rng.choice(["", ', resources: {reservations: {cpus: "1", memory: 1G}}'])
    machine = rng.choice(
        ["machine: hetzner/cpx22", "machine: aws/c5.large", "cores: 2, memory: 4GiB"]
    )
    currency = "USD" if "aws" in machine else "EUR"
    price = f", price: 19 {currency}/month" if "cores" in machine or rng.random() < 0.5 else ""
    stack = f"""services:
  web:  # The only public service.
    image: example/web:1
    command: gunicorn app:app -b :8000 --workers {rng.randint(1, 2)} --threads {rng.choice([1, 8])}
    ports: ["80:8000"]
    deploy: {{replicas: {rng.randint(1, 3)}{limits},
      placement: {{constraints: [node.labels.tier == app]}}}}
  runner:
    image: example/runner:1
    # Untrusted code runs here.
    deploy: {{replicas: 1{reserved}, placement: {{constraints: [node.role == worker, {own}]}}}}
"""
    scenario = f"""netsim: 1
stack: stack.yml
seed: {seed}
duration: 30s
runs: 2
nodes:
  manager: {{count: 3, role: manager, {machine}{price}}}
  app: {{count: {rng.randint(2, 4)}, {machine}{price}, labels: {{tier: app}}}}  # By contract.
  jobs: {{count: 1, {machine}{price}, labels: {{tier: jobs}}}}
services:
  web: {{work: {{cpu: {rng.randint(60, 150)}ms}}, calls: [{{to: runner, timeout: 5s}}]}}
  runner: {{work: {{cpu: {rng.randint(60, 200)}ms}}}}
load: {{users: {{from: outside, to: "web:80", rate: 5/s, connection: new, timeout: 8s}}}}
thresholds: [users.latency.p95 < 3s]
"""
    return {"stack": stack, "swarm": scenario}


def write_patch(file: Path, command: str) -> tuple[str, str]:
    """Return the patch of a command, and its whole answer as JSON."""
    triple = netsim.Overrides(load=3)
    if command.startswith("fix"):
        has_spare = "n-plus" in command
        fix = netsim.fix(file, n_plus=int(has_spare), overrides=None if has_spare else triple)
        return fix.patch, fix.to_json()
    questions: dict[str, dict[str, Any]] = {
        "load": {"overrides": triple},
        "min-nodes": {"min_nodes": "app"},
        "cheapest": {"cheapest": "*"},
    }
    plan = netsim.plan(file, **questions[command])
    return (plan.purchase.patch if plan.purchase else plan.patch), plan.to_json()


def iter_removed(old: Any, new: Any, key: str = "") -> Iterator[str]:
    """Yield each key that a document has lost, or whose list has lost an item."""
    if isinstance(old, dict) and isinstance(new, dict):
        for name, value in old.items():
            yield from iter_removed(value, new[name], name) if name in new else [name]
    elif isinstance(old, list) and not all(each in new for each in old):
        yield key


@consistency_check("patches")
def check_patches(case: Case) -> Iterator[Observation]:
    """Apply the patch of one command with git, and compare the files before and after."""
    texts = case.draw(generate_files)
    before = {case.folder / "stack.yml": texts["stack"], case.folder / "swarm.yaml": texts["swarm"]}
    for path, text in before.items():
        path.write_text(text)
    patch, answer = write_patch(case.folder / "swarm.yaml", COMMANDS[case.seed % len(COMMANDS)])
    yield HAS_PATCH.observe(float(bool(patch)))
    subprocess.run(["git", "init", "-q", case.folder], check=True)
    command = ["git", "-C", str(case.folder), "apply", "--allow-empty"]
    subprocess.run(command, input=patch, text=True, check=True)
    silent = []
    for path, old in before.items():
        new = path.read_text()
        silent += [comment for comment in re.findall("#.*", old) if comment not in new]
        for key in iter_removed(yaml.safe_load(old), yaml.safe_load(new)):
            if not any(f'"{code}"' in answer for code in EXCUSES.get(key, ())):
                silent.append(key)
    yield IS_EXPLAINED.observe(not silent, f"{silent} in {patch}")
