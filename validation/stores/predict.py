"""Simulates the cases of `cases.yaml`, and prints them as Markdown next to their measurements.

python -m validation.stores.predict recorded|drawn|redrawn [EXPERIMENT...]
"""

from __future__ import annotations

import json
import sys
from typing import Any

from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.run import SimulationRun
from validation.stores.cases import (
    DEADLINE_S,
    PARTITION_S,
    UPDATE_STEP_S,
    Experiment,
    list_experiments,
    load_cases,
)
from validation.stores.grading import Outage, agrees, find_median, load_trials, summarize_failures

EVENT_AT_S = 10
RUNS = 5


def _place_on(node: str) -> dict[str, Any]:
    return {"placement": {"constraints": [f"node.hostname == {node}"]}}


def _describe_event(experiment: Experiment, victim: int) -> dict[str, Any]:
    at = f"{EVENT_AT_S}s"
    node = f"data-{victim + 1}"
    updates = [
        {"at": f"{EVENT_AT_S + index * UPDATE_STEP_S}s", "update": {name: {"image": "new"}}}
        for index, name in enumerate(experiment.members)
    ]
    events: dict[str, dict[str, Any]] = {
        "crash": {"faults": [{"at": at, "crash": node}]},
        "kill": {"faults": [{"at": at, "kill_task": f"m{victim + 1}.1"}]},
        "partition": {"faults": [{"at": at, "partition": [[node]], "for": f"{PARTITION_S}s"}]},
        "drain": {"operations": [{"at": at, "drain": node}]},
        "update": {"operations": updates},
    }
    return events[experiment.event]


def _describe_store(experiment: Experiment, client: dict[str, Any]) -> dict[str, Any]:
    """Return the scenario's `services` and `replica_sets` for a store, without its clients."""
    store = load_cases()["stores"][experiment.store]
    # In the namespaces, a restarted member keeps its address, as it does behind a VIP.
    has_vip = experiment.event == "kill" and not experiment.on_swarm
    member = {"software": store["member"], "endpoint_mode": "vip" if has_vip else "dnsrr"}
    member["image"] = dict(store.get("image", {}))
    if experiment.startup_s:
        member["image"]["startup_time"] = f"{experiment.startup_s}s"
    services = {}
    voters = []
    for number, name in enumerate(experiment.members, 1):
        services[name] = member | _place_on(f"data-{number}")
        if "voter" in store:
            voters.append(f"v{number}")
            services[voters[-1]] = services[name] | {"software": store["voter"], "image": {}}
    keys = {"members": experiment.members, "software_options": experiment.options, **store["set"]}
    if voters:
        keys["voters"] = voters[::-1] if client.get("reverses_voters") else voters
    if experiment.has_arbiter:
        keys |= {"members": experiment.members[:2], "voters": experiment.members}
    return {"services": services, "replica_sets": {"db": keys | client.get("set", {})}}


def build_scenario(experiment: Experiment, client_name: str) -> dict[str, Any]:
    """Return the scenario of one case, in which `api` makes one call for each request."""
    client = load_cases()["clients"][client_name]
    victim = client.get("victim", experiment.victim)
    scenario = _describe_store(experiment, client)
    members = scenario["replica_sets"]["db"]["members"]
    hosts = list(dict.fromkeys([members[client.get("first", victim)], *members]))
    call = {"to": "db", **client["call"]}
    if "proxy" in client:
        upstream = {"to": "db", "hosts": hosts, **load_cases()["proxies"][client["proxy"]]}
        proxy = {"software": "haproxy", "calls": [upstream]}
        scenario["services"]["lb"] = proxy | _place_on("manager-1")
        call["to"] = "lb"
    else:
        call["hosts"] = hosts
    scenario["services"]["api"] = {"ports": ["8080:80"], "calls": [call], **_place_on("manager-1")}
    if experiment.on_swarm:
        scenario["swarm"] = {"engine": load_cases()["versions"]["docker"]}
    users = {"from": "outside", "to": "manager-1:8080", "rate": {"constant": "10/s"}}
    return {
        "netsim": 1,
        "duration": f"{EVENT_AT_S + experiment.watch_s}s",
        "nodes": {"manager": {"role": "manager"}, "data": {"count": len(experiment.members)}},
        "load": {"users": users | {"timeout": f"{DEADLINE_S}s"}},
        **scenario,
        **_describe_event(experiment, victim),
    }


def predict(experiment: Experiment, client: str, runs: int = RUNS, engine: str = "fast") -> Outage:
    """Return the median outage of one case in several runs."""
    model = build_model(loads(json.dumps(build_scenario(experiment, client))))
    outages = []
    for index in range(runs):
        run = SimulationRun(model, 1, index, engine=engine, keep_requests=True)
        log = run.run().workloads["users"].log
        starts_s = log.start_ps[log.outcome != RequestOutcome.COMPLETED] / PS_PER_S - EVENT_AT_S
        outages.append(summarize_failures(starts_s.tolist(), experiment.watch_s))
    return find_median(outages)


def _format(outage: Outage) -> str:
    return f"{'no end' if outage.ongoing else f'{outage.outage_s:.1f} s'}; {outage.failed:.0f}"


def main(group: str, *names: str) -> None:
    """Print the duration and the number of failed requests of each case."""
    trials = load_trials(group)
    print("| Case | Measured | Simulated | Agrees |\n|---|---|---|---|")
    for experiment in list_experiments(group):
        for client in experiment.clients if experiment.name in names or not names else ():
            case = f"{experiment.name}.{client}"
            predicted = predict(experiment, client)
            cells = ["", _format(predicted), ""]
            if case in trials:
                measured = find_median(trials[case])
                cells[::2] = _format(measured), "yes" if agrees(predicted, measured) else "**no**"
            print(f"| `{case}` | {' | '.join(cells)} |", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
