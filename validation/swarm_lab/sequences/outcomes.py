"""Compares the outcome of each recorded update with Docker's update state, in one simulation."""

from __future__ import annotations

import argparse
import json
from pathlib import Path

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.results.schema.outcome import Outcome
from netsim.simulation.controlplane.reporting.outcomes import evaluate_recovery_outcomes
from netsim.simulation.controlplane.reporting.update_outcomes import audit_update_outcomes
from netsim.simulation.controlplane.swarm import SwarmCluster
from validation.swarm_lab.sequences.generate import Json
from validation.swarm_lab.sequences.replay import make_scenario, read_groups, simulate

#: An update that Docker calls completed can still lack tasks, as with `failure_action: continue`.
_OUTCOMES_BY_STATE = {
    None: ("completed", "incomplete"),
    "completed": ("completed", "incomplete"),
    "updating": ("incomplete",),
    "paused": ("paused",),
    "rollback_started": ("rolled back",),
    "rollback_paused": ("rolled back",),
    "rollback_completed": ("rolled back",),
}


def compare_outcomes(path: Path) -> dict[str, list[tuple[str | None, str]]]:
    """Return Docker's state and netsim's outcome where they differ, by sequence with an update."""
    differences = {}
    for group in read_groups(path).values():
        model = build_model(loads(json.dumps(make_scenario(group))))
        simulated = simulate(model, group, 1, _name_last_outcome)
        for row in group:
            steps = zip(row["steps"][1:], simulated[row["name"]], strict=False)
            pairs = [
                (x["state"], own["outcome"]) for x, own in steps if "update" in (x["do"] or {})
            ]
            if pairs:
                differences[row["name"]] = [
                    x for x in pairs if x[1] not in _OUTCOMES_BY_STATE[x[0]]
                ]
    return differences


def _name_last_outcome(swarm: SwarmCluster, name: str) -> Json:
    outcomes = evaluate_recovery_outcomes(swarm)
    audit_update_outcomes(swarm, outcomes)
    pairs = zip(swarm.failovers.records, outcomes, strict=True)
    own = [each for record, each in pairs if (record.verb, record.target) == ("update", name)]
    if not own:
        return {"outcome": None}
    last = own[-1]
    if last.is_rolled_back:
        return {"outcome": "rolled back"}
    if (
        last.state == "not_recovered"
        and last.cause
        and last.cause.message.params.get("may_roll_back")
    ):
        return {"outcome": "paused"}
    return {"outcome": "completed" if last.result is Outcome.RECOVERS else "incomplete"}


def main() -> None:
    """Print the sequences of a recording in which an outcome differs."""
    parser = argparse.ArgumentParser(prog=f"python -m {__spec__.name}", description=__doc__)
    parser.add_argument("file", type=Path, help="the recording, with one sequence per line")
    differences = compare_outcomes(parser.parse_args().file)
    for name, pairs in differences.items():
        for state, outcome in pairs:
            print(f"{name}: Docker {state}, netsim {outcome}")
    print(f"{sum(not each for each in differences.values())} of {len(differences)} sequences agree")


if __name__ == "__main__":
    main()
