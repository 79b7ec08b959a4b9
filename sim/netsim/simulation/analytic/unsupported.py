"""What the flow engine cannot run."""

from __future__ import annotations

from netsim.network.linux.qdisc import FAIR
from netsim.scenario.call_graph import Course, discovers, routes_of, written_calls
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import LOCALHOST


def unsupported(scenario: Scenario) -> str | None:
    """What of a scenario the flow engine cannot run; None if nothing."""
    if scenario.outside.loses:
        return "packets that get lost or late outside"
    if scenario.queues:
        return f"the queue {next(iter(scenario.queues))}"
    for name, load in scenario.load.items():
        if load.users is not None and routes_of(scenario, name):
            return f"the users of {name}, who ask for several routes in turn"
        if Course(scenario, load.to, load.from_, load.route).circular:
            return f"the calls in a circle after {name}"
    if scenario.changes and discovers(scenario):
        return "the lists of tasks that managers tell, together with faults or operations"
    specs = scenario.parties
    scaled = [name for name, service in scenario.services.items() if service.autoscale is not None]
    large = [name for name, load in scenario.load.items() if load.bulk is not None]
    if scaled and large:
        return f"the bulk transfer {large[0]} beside {scaled[0]}, which scales itself"
    for name, group in scenario.nodes.items():
        if group.nic.burst is not None:
            return f"the burst credit of {name}"
        if group.nic.qdisc in FAIR:
            return f"the flows that take turns at the card of {name}"
        if group.smt is not None and large:
            return f"the bulk transfer {large[0]} beside the hardware threads of {name}"
    for name, spec in specs.items():
        if spec.work.background_threads and spec.resources.limits.cpus is not None:
            return f"the threads of {name} that always compute within a processor limit"
        if spec.work.background_threads and large:
            return f"the threads of {name} that always compute beside the bulk transfer {large[0]}"
    for name, load in scenario.load.items():
        if load.from_ in scenario.services and _scales(scenario, load.from_):
            return f"the load {name} from {load.from_}, whose replicas change"
    if scenario.changes:
        hosted = {
            str(p.published)
            for s in scenario.services.values()
            for p in s.ports
            if p.mode == "host"
        }
        for name, load in scenario.load.items():
            party, _, port = load.to.partition(":")
            if party == LOCALHOST and port in hosted:
                return f"the load {name} from a node to its own port in mode host together with faults or operations"
        bonds = [name for name, group in scenario.nodes.items() if group.nic.bond is not None]
        if large and bonds:
            return f"the bulk transfer {large[0]} over the bond of {bonds[0]} together with faults or operations"
        for name, service in scenario.services.items():
            if any(call.dns.cache for _, call in written_calls(service)):
                return f"the DNS answers that {name} keeps together with faults or operations"
    return None


def _scales(scenario: Scenario, service: str) -> bool:
    """Whether the number of a service's tasks is changed."""
    updates = [operation.update or {} for operation in scenario.operations]
    return (
        scenario.services[service].autoscale is not None
        or any(service in (operation.scale or {}) for operation in scenario.operations)
        or any("replicas" in words.get(service, {}) for words in updates)
    )
