"""Which work an event can harm, by the call graph."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator
from typing import NamedTuple

from netsim.analysis.experiment.case import Case
from netsim.analysis.failures.traffic import Traffic
from netsim.network.model.entities import Model
from netsim.results.schema.place import Place
from netsim.scenario.call_graph import find_reachable, list_queue_consumers
from netsim.scenario.load_factor import list_request_workloads
from netsim.scenario.needs import iter_needs, list_providers


class Footprint(NamedTuple):
    """What one event can affect.

    Attributes:
        services: Those that lose a task or hang, unless no request reaches them.
        waiting: These, and all services whose calls lead to them.
        calls: The calls that `services` make, and those to `waiting`.
        workloads: Those reaching `services` or a queue that they consume, or enter at a lost node.
        background: The queues, asynchronous calls and sessions that need `services` or a lost node.
    """

    services: frozenset[str]
    waiting: frozenset[str]
    calls: frozenset[Place]
    workloads: frozenset[str]
    background: frozenset[Place]


class Reach:
    """The dependencies between the services of one swarm.

    Attributes:
        callers: The services that call each one.
        partners: Those that it needs to start or that need it, and the rest of its replica set.
    """

    def __init__(self, model: Model, traffic: Traffic, unreached: Collection[str]) -> None:
        self._model = model
        self._traffic = traffic
        self._unreached = unreached
        self._entry_nodes = set(model.entry_nodes())
        self._footprints = dict[tuple[str, str], Footprint]()
        self.callers = defaultdict[str, set[str]](set)
        self._callees = defaultdict[str, set[str]](set)
        for call in model.graph.calls:
            self._callees[call.source].update(call.callees)
            for name in call.callees:
                self.callers[name].add(call.source)
        self.partners = defaultdict[str, set[str]](set)
        for group in self._iter_partner_groups():
            for name in group:
                self.partners[name] |= group - {name}
        self._places = defaultdict[str, set[Place]](set)
        for place, names in self._iter_background():
            for name in names:
                self._places[name].add(place)

    def find_footprint(self, case: Case) -> Footprint:
        """Return what an event can affect."""
        key = case.description.kind, case.subject
        if key not in self._footprints:
            self._footprints[key] = self._trace(case)
        return self._footprints[key]

    def _trace(self, case: Case) -> Footprint:
        row = case.description
        hit = (case.subject,) if row.kind in ("update", "external") else row.services
        services = frozenset(name for name in hit if name not in self._unreached)
        places = {place for name in services for place in self._places[name]}
        scenario = self._model.scenario
        # A queue that is not consumed refuses its publishers in the end.
        brokers = (scenario.queues[each.name].at for each in places if each.kind == "queue")
        reaching = self._traffic.workloads
        workloads = {x for name in (*services, *brokers) for x in reaching.get(name, ())}
        if not self._entry_nodes.isdisjoint((*case.nodes, *case.drained)):
            places.update(Place("session", name) for name in scenario.sessions)
            workloads.update(list_request_workloads(scenario))
        waiting = frozenset(find_reachable(services, self.callers.__getitem__))
        graph = self._model.graph
        calls = [call for name in services for call in graph.calls_by_caller.get(name, ())]
        calls += (call for name in waiting for call in graph.list_calls_to(name))
        return Footprint(
            services,
            waiting,
            frozenset(map(Place.of_call, calls)),
            frozenset(workloads),
            frozenset(places),
        )

    def _iter_partner_groups(self) -> Iterator[set[str]]:
        scenario = self._model.scenario
        for _, name, need in iter_needs(scenario):
            yield {name, *list_providers(scenario, need)}
        for spec in scenario.replica_sets.values():
            yield {*spec.members, *spec.voting_services}

    def _iter_background(self) -> Iterator[tuple[Place, set[str]]]:
        """Yield each place whose failures record no event, with the services that it needs."""
        scenario = self._model.scenario
        graph = self._model.graph
        follow = self._callees.__getitem__
        for name, queue in scenario.queues.items():
            consumers = find_reachable(list_queue_consumers(scenario, name), follow)
            yield Place("queue", name), consumers | {queue.at}
        for call in graph.calls:
            if (place := Place.of_call(call)).kind == "async_call":
                yield place, find_reachable(call.callees, follow) | {call.source}
        for name in scenario.sessions:
            edge = graph.workloads[name]
            sender = edge.source.partition(".")[0]
            yield Place("session", name), find_reachable(edge.callees, follow) | {sender}
