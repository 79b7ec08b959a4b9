"""Measures updates before and after the patch of `netsim fix`, without its manual steps.

Usage: `python -m validation.swarm_lab.patches predict|measure`

netsim gets only a folder's `stack.yml`, the nodes, the load and the guests' profile. `predict`
saves `patched.yml` and `predicted.json`. `measure` also deploys `outer.yml`, if there is one.
"""

from __future__ import annotations

import json
import shutil
import sys
import tempfile
from pathlib import Path

import netsim
from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.scenario.overrides import Overrides
from validation.swarm_lab.lab import STACK_NAME, Lab, start_lab, wait_until
from validation.swarm_lab.recordings import Row, read_trials
from validation.swarm_lab.tables import DATA_DIR, PATCHED_STACKS
from validation.swarm_lab.trials import perform_trial

INPUTS = Overrides({"nodes.node.profile": str(DATA_DIR / "guest.yaml")}, load_rps=10, nodes="2x1")
TRIALS = 2


def predict(folder: Path) -> None:
    """Save the patched stack, and the figures of each update before and after."""
    with tempfile.TemporaryDirectory() as copy:
        stack = Path(shutil.copytree(folder, copy, dirs_exist_ok=True), "stack.yml")
        fix = netsim.fix(stack, zero_downtime=True, overrides=INPUTS)
        fix.write()
        shutil.copy(stack, folder / "patched.yml")
    updates = {
        x.target: {
            "before": x.before.failed_requests,
            "after": x.after.failed_requests,
            "status": x.after.status,
        }
        for x in fix.goals
        if x.kind == "update"
    }
    (folder / "predicted.json").write_text(json.dumps(updates, indent=2) + "\n")


def measure(lab: Lab, stack: Path) -> None:
    """Deploy a stack file, perform the updates that are still missing, and remove it."""
    folder = stack.parent
    lab.model = _build_model(stack)
    done = [each["row"] for each in read_trials(folder) if each["file"] == stack.name]
    services = json.loads((folder / "predicted.json").read_text())
    missing = [x for x in services for _ in range(TRIALS - done.count(f"update {x}"))]
    if not missing:
        return
    outer = folder / "outer.yml"
    if outer.exists():
        lab.run_docker("stack", "deploy", "-d", "--resolve-image=never", "-c", outer, "outer")
    lab.deploy(stack)
    for name in missing:
        trial = perform_trial(
            lab, Row("update", name, [], [], "", 0, is_ongoing=False, observed_s=0)
        )
        with (folder / "measured.jsonl").open("a") as file:
            print(json.dumps({"file": stack.name, **trial}), file=file)
    lab.run_docker("stack", "rm", STACK_NAME)
    wait_until(
        lambda: not any(lab.connect(x).networks([f"{STACK_NAME}_"]) for x in lab.addresses),
        "the removal of the stack",
    )


def _build_model(stack: Path) -> Model:
    return build_model(netsim.load(stack, INPUTS))


def main() -> None:
    """Run the command on all stacks. Predictions are never overwritten."""
    for folder in PATCHED_STACKS:
        if not (folder / "predicted.json").exists():
            predict(folder)
    if sys.argv[1:] == ["measure"]:
        with start_lab(_build_model(PATCHED_STACKS[0] / "stack.yml")) as lab:
            for folder in PATCHED_STACKS:
                for name in ("stack.yml", "patched.yml"):
                    measure(lab, folder / name)


if __name__ == "__main__":
    main()
