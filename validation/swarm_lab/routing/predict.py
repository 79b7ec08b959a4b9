"""Compares the rows of a recording with what netsim says about their scenarios."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.limits import check_limits
from netsim.network.model.entities import Model
from netsim.network.path.reachability import UnreachableError, determine_how_target_is_reached
from netsim.results.records.run_record import REQUEST_OUTCOMES
from netsim.scenario import ScenarioError
from netsim.scenario.target_names import parse_target
from netsim.simulation.run import simulate
from validation.swarm_lab.routing.generate import Data

#: One request before the operations at 1 s, and one after their gossip has spread.
_TWO_REQUESTS = {"rate": {"constant": "0.25/s"}, "timeout": "2s"}
#: The lab's words for netsim's outcomes. It cannot see why a request has timed out.
_RESULT_BY_OUTCOME = {"completed": "works", "mtu": "timeout"}


class Comparison(NamedTuple):
    """One observation on real daemons, and netsim's prediction of it."""

    kind: str
    subject: str
    observed: object
    predicted: object

    @property
    def agrees(self) -> bool:
        """Whether the prediction is right."""
        return self.observed == self.predicted


def read_recording(file: Path) -> list[Data]:
    """Return the rows of a recording."""
    return [json.loads(line) for line in file.read_text(encoding="utf-8").splitlines()]


def compare(row: Data) -> Iterator[Comparison]:
    """Compare everything that a row of any recording holds."""
    if "reached" in row:
        yield from compare_pairs(row)
    if row.get("kept"):
        yield from compare_kept_connections(row)
    if "stopped" in row:
        yield from compare_subnets(row)
    if "result" in row:
        yield compare_transfer(row)


def compare_pairs(row: Data) -> Iterator[Comparison]:
    """Compare whether each source reaches each target, and on which of the target's networks."""
    model = build_model(loads(json.dumps(row["scenario"] | {"operations": []})))
    for source, results in row["reached"].items():
        for target, result in results.items():
            observed = result if result.startswith("on ") else "fails"
            predicted = predict_pair(model, source, target)
            yield Comparison("pairs", f"{source} to {target}", observed, predicted)


def predict_pair(model: Model, source: str, target: str) -> str:
    """Return "on NETWORK" for the network on which a connection arrives, or "fails"."""
    sender = model.services[source][0].name if source in model.services else source
    try:
        reach = determine_how_target_is_reached(model, sender, parse_target(model.scenario, target))
    except UnreachableError:
        return "fails"
    if reach.failure:
        return "fails"
    return "on host" if target == "outside" or target in model.nodes else f"on {reach.network}"


def compare_kept_connections(row: Data) -> Iterator[Comparison]:
    """Compare whether an open and a new connection of some pairs work after the operations."""
    pairs = [each for each in row["kept"] if _can_be_workload(row["scenario"], *each[:2])]
    load = {}
    for index, (source, target, _, _) in enumerate(pairs):
        workload = {"from": source, "to": target, **_TWO_REQUESTS}
        load[f"kept{index}"] = workload | {"connection": {"pool": 1}}
        load[f"new{index}"] = workload | {"connection": "new"}
    outcomes = _simulate_last_outcomes(row["scenario"] | {"load": load})
    for index, (source, target, kept, new) in enumerate(pairs):
        subject = f"{source} to {target}"
        for kind, observed in (("kept", kept), ("new", new)):
            works = outcomes[f"{kind}{index}"] == "works"
            yield Comparison(f"{kind} connections", subject, observed == "works", works)


def _can_be_workload(scenario: Data, source: str, target: str) -> bool:
    """Return False if the lab falls back on an address of a routed bridge. A workload cannot."""
    specs = scenario["containers"] | scenario.get("services", {})
    if target not in specs:
        return True
    networks = specs[target]["networks"]
    options = (scenario["networks"][name].get("options", {}) for name in networks)
    if not any("routed" in each.values() for each in options):
        return True
    shared = set(specs[source]["networks"]).intersection(networks)
    for operation in scenario["operations"]:
        left = operation.get("disconnect", {})
        shared -= {left.get(source), left.get(target)}
    return bool(shared)


def compare_subnets(row: Data) -> Iterator[Comparison]:
    """Compare whether all tasks start and, if they do, the subnet of each network."""
    subject = json.dumps({key: row["scenario"][key] for key in ("swarm", "networks")})
    try:
        model = build_model(loads(json.dumps(row["scenario"])), audit=True)
    except ScenarioError:
        yield Comparison("rejections", subject, bool(row["stopped"]), predicted=True)
        return
    is_rejected = any(limit.status == "exceeded" for limit in check_limits(model))
    yield Comparison("rejections", subject, bool(row["stopped"]), is_rejected)
    if not row["stopped"]:
        subnets = {name: model.networks[name].subnet for name in row["subnets"]}
        yield Comparison("allocations", subject, row["subnets"], subnets)


def compare_transfer(row: Data) -> Comparison:
    """Compare whether a transfer works or hangs."""
    scenario = row["scenario"]
    transfer = scenario["load"]["transfer"]
    sizes = {key: f"{transfer[key]}B" for key in ("request_size", "response_size")}
    load = {"transfer": transfer | sizes | _TWO_REQUESTS | {"connection": "new"}}
    outcomes = _simulate_last_outcomes(scenario | {"load": load})
    subject = json.dumps([scenario["containers"], transfer, scenario.get("faults")])
    return Comparison("transfers", subject, row["result"], outcomes["transfer"])


def _simulate_last_outcomes(data: Data) -> dict[str, str]:
    """Return the outcome of each workload's last request, in the lab's words."""
    scenario = loads(json.dumps(data | {"warmup": "4s", "duration": "6s"}))
    record = simulate(scenario, build_model(scenario), 1, 0, keep_requests=True)
    outcomes = {}
    for name, workload in record.workloads.items():
        outcome = REQUEST_OUTCOMES[workload.log.outcome[-1]]
        outcomes[name] = _RESULT_BY_OUTCOME.get(outcome, outcome)
    return outcomes
