"""Implements `netsim import --traces`: writes a traced application into a draft scenario."""

from __future__ import annotations

import json
import math
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import Any

from netsim.core.messages import Message, MessageRenderer, message
from netsim.importers.stack.assumed_load import compute_request_rate_by_service
from netsim.importers.stack.call_graph import StackCall
from netsim.importers.stack.importer import ImportedStack, import_parsed_stack
from netsim.importers.stack.loader import parse_stack
from netsim.importers.traces import load, work
from netsim.importers.traces.application import TracedApplication, read_traces
from netsim.importers.traces.callees import Callee
from netsim.importers.traces.calls import build_calls, format_fraction
from netsim.importers.traces.naming import build_service_namer, name_routes
from netsim.importers.traces.requests import Endpoint
from netsim.importers.traces.statistics import Step
from netsim.scenario.cluster_options import ClusterOptions
from netsim.scenario.programs import identify_program
from netsim.scenario.schema.types import NAME_REGEX

#: The network that joins a caller and a callee that share none in the stack.
TRACED_CALLS_NETWORK_NAME = "traced"


def import_traces(
    paths: Sequence[Path],
    base: ImportedStack | None = None,
    *,
    nodes: str | None = None,
    load_rps: float | None = None,
    render: MessageRenderer,
) -> ImportedStack:
    """Build a scenario from traces, or add what they show to an imported stack or swarm.

    Args:
        paths: Trace files, or directories of them.
        base: An imported stack or swarm, which is modified in place. Its replicas, limits and
            measured CPU usage are kept, and the traces replace its assumed calls.
        nodes: The cluster size without `base`, such as "3x4". Defaults to an assumption.
        load_rps: The total load. Defaults to that of `base` if known, or else of the traces.
        render: Converts the notes about the traces to English, for the scenario's header.

    Returns:
        The import, with the routes and notes in its `traces` attribute.

    Raises:
        ScenarioError: A file cannot be opened, or the files contain no request.
        MissingExtraError: The `traces` extra is not installed.
    """
    app = read_traces(paths, build_service_namer(base))
    imported = base or _import_services(app, nodes)
    editor = _TraceDraftEditor(
        imported, app, load_rps or load.find_known_external_rps(imported.draft)
    )
    notes = [render(note) for note in (*app.list_notes(), *editor.apply())]
    imported.draft.header_comment_sentences += [note.removesuffix(".") for note in notes]
    imported.traces = {
        "spans": sum(file.span_count for file in app.files),
        "traces": app.trace_count,
        "skipped_records": sum(file.skipped_count + file.is_truncated for file in app.files),
        "spans_without_parent": app.orphan_span_count,
        "calls_without_server_span": app.statistics.missing_server_span_counts.total(),
        "is_sampling_known": app.is_sampling_known,
        "notes": notes,
    }
    imported.routes_by_service = editor.describe_routes()
    return imported


def _import_services(app: TracedApplication, nodes: str | None) -> ImportedStack:
    """Create a draft scenario with the traced services, for an import without a stack file.

    The draft has no calls or workloads yet. `nodes` is the cluster size, such as "3x4".
    """
    services: dict[str, Any] = {
        key.service: {"deploy": {"replicas": app.instance_counts[key.service]}}
        for key in app.routes
    }
    for name, system in sorted(app.systems.items()):
        program = identify_program(system or name)
        services.setdefault(name, {"image": program.product} if program.is_stateful else {})
    stack = parse_stack([("the traces", json.dumps({"services": services}))], {})
    imported = import_parsed_stack(stack, ClusterOptions.parse(nodes))
    draft = imported.draft
    draft.origin = "traces"
    draft.header_comment_sentences = []
    draft.services = {name: dict(settings) for name, settings in imported.services.items()}
    draft.networks = dict(imported.networks)
    draft.calls = {}
    draft.load = {}
    draft.choices = {path: each for path, each in draft.choices.items() if path[0] == "nodes"}
    draft.assumptions = [
        each._replace(reason="nodes are not in the traces")
        for each in draft.assumptions
        if each.path[0] == "nodes"
    ]
    imported.findings = []
    imported.service_calls = []
    imported.is_standalone = True
    return imported


class _TraceDraftEditor:
    """Replaces the assumed calls, times and load of a draft scenario with those in the traces."""

    def __init__(
        self, imported: ImportedStack, app: TracedApplication, load_rps: float | None
    ) -> None:
        self._imported = imported
        self._draft = imported.draft
        self._app = app
        self._routes = app.routes
        self._load_rps = load_rps
        self._names = name_routes(app.own_times)
        self._external_rates = load.compute_external_rps_by_route(app, load_rps)
        self._rates = load.compute_total_rps_by_route(app, self._external_rates)
        self._assumed_rates = compute_request_rate_by_service(self._draft)
        self._traced = {key.service for key in self._routes}
        self._queue_by_consumer: dict[str, str] = {}

    def apply(self) -> list[Message]:
        """Edit the draft, and return notes about changes that the user should check."""
        draft = self._draft
        app = self._app
        endpoints: dict[str, list[Endpoint]] = defaultdict(list)
        for key in sorted(app.own_times):
            if key in self._routes or key.service not in self._traced:
                endpoints[key.service].append(key)
        known = set(draft.services)
        draft.services |= {name: {} for name in endpoints if name not in known}
        links = [
            link
            for key, route in self._routes.items()
            for callee, _ in route.steps
            for link in self._add_queue_and_list_service_pairs(key.service, callee)
        ]
        draft.services |= {name: {} for _, name in links if name not in draft.services}
        added = sorted(draft.services.keys() - known)
        self._replace_load()
        for name, keys in endpoints.items():
            self._replace_routes(name, keys)
        joined = self._attach_to_shared_network(links, added)
        self._imported.service_calls = [
            *(call for call in self._imported.service_calls if call.source not in self._traced),
            *(
                StackCall(caller, callee, "traces", "", 0, "measured", "request")
                for caller, callee in dict.fromkeys(links)
            ),
        ]
        notes = [message("traces.not_in_stack", services=added)] if added else []
        if names := sorted(joined - set(added)):
            notes.append(
                message("traces.joined", services=names, network=TRACED_CALLS_NETWORK_NAME)
            )
        return [*notes, *self._apply_inferred_worker_limits()]

    def describe_routes(self) -> dict[str, dict[str, Any]]:
        """Return the routes of each traced service, for `netsim import --format json`."""
        services: dict[str, dict[str, Any]] = defaultdict(dict)
        for key, route in self._routes.items():
            counts: Counter[str] = Counter()
            for ((callee, is_traced, _), _), totals in route.steps.items():
                counts[self._format_target(callee) if is_traced else callee.service] += (
                    totals.call_count
                )
            services[key.service][self._names[key]] = {
                "requests": route.request_count,
                "own_time_s": self._app.own_times[key].mean_s,
                "calls": [
                    {"to": target, "per_request": count / route.request_count}
                    for target, count in sorted(counts.items())
                ],
            }
        return dict(services)

    def _add_queue_and_list_service_pairs(
        self, caller: str, target: Callee
    ) -> list[tuple[str, str]]:
        """Return the pairs of services that need a common network for a call from `caller`.

        A direct call gives the caller and the callee. A published message gives the caller and the
        consumer, each paired with the broker. Its queue is added to the draft if it is missing.
        """
        callee = target.endpoint.service
        if not target.broker:
            return [(caller, callee)]
        queues = self._draft.queues
        settings = self._draft.services[callee]
        if "consume" not in settings:
            name = self._app.statistics.queue_names.get(callee, "")
            if not NAME_REGEX.fullmatch(name) or name in queues or name in self._draft.services:
                name = f"{callee}-queue"
            settings["consume"] = name
            queues[name] = {"at": target.broker}
        name = self._queue_by_consumer[callee] = str(settings["consume"])
        return [(caller, queues[name]["at"]), (callee, queues[name]["at"])]

    def _replace_load(self) -> None:
        draft = self._draft
        app = self._app
        rates: dict[tuple[str, str], float] = defaultdict(float)
        for key, rate in self._external_rates.items():
            # The shares of a consumer's routes describe its messages.
            is_consumer = key.service in self._queue_by_consumer
            rates[key.service, self._names[key] if is_consumer else ""] += rate
        load.replace_workloads(self._imported, rates, self._traced)
        draft.remove_assumptions("load")
        if self._load_rps is not None:
            return
        origin = f"{app.trace_count:,} traces in {app.duration_s:.3g} s"
        for name, settings in draft.load.items():
            if app.is_rate_known:
                draft.rate_comments[name] = f"measured: {origin}"
            else:
                reason = f"{origin}, which may be a sample of the requests"
                draft.record_assumption(f"load.{name}.rate", str(settings["rate"]), reason)

    def _replace_routes(self, name: str, keys: Sequence[Endpoint]) -> None:
        draft = self._draft
        settings = self._draft.services[name]
        draft.remove_assumptions(f"services.{name}.routes")
        if name in self._traced:
            draft.remove_calls(name)
        works = self._split_into_cpu_and_io_wait(name, keys)
        shares = self._compute_route_percentages(name, keys)
        routes: dict[str, dict[str, Any]] = {}
        for key in keys:
            route: dict[str, Any] = {"share": shares.get(key), "work": works[self._names[key]]}
            if key in self._routes:
                describe = partial(self._build_call_target_settings, key)
                route["calls"] = build_calls(self._routes[key], describe)
            routes[self._names[key]] = {word: value for word, value in route.items() if value}
        settings["routes"] = routes

    def _apply_inferred_worker_limits(self) -> Iterator[Message]:
        """Yield a note for each service whose traces show requests queueing for a worker.

        The inferred limit is written to `work.workers` only if the import has no stack or swarm.
        """
        for name, workers in self._app.worker_counts.items():
            is_applied = self._draft.origin == "traces"
            if is_applied:
                settings = self._draft.services[name]
                settings["work"]["workers"] = math.ceil(workers / self._app.instance_counts[name])
            yield message("traces.workers", service=name, workers=workers, is_applied=is_applied)

    def _split_into_cpu_and_io_wait(
        self, name: str, keys: Sequence[Endpoint]
    ) -> dict[str, dict[str, Any]]:
        """Split each route's traced time, excluding calls, into CPU time and I/O wait.

        Also sets the CPU time of the service `name` in the draft. `keys` are its routes.

        Returns:
            The scenario's `work` settings by route name.
        """
        imported = self._imported
        settings = self._draft.services[name]
        times = {self._names[key]: self._app.own_times[key] for key in keys}
        rates = {self._names[key]: self._rates[key] for key in keys}
        mean = work.average_own_time(times, rates)
        rate = sum(rates.values())
        usages = imported.measured.get("services", {})
        image: Any = imported.services.get(name, {}).get("image", {})
        program = identify_program(image.get("name") or self._app.systems.get(name, ""), name)
        if name in usages and rate and mean.mean_s:
            if self._assumed_rates.get(name) and "work" in settings:
                factor = self._assumed_rates[name] / rate
                cpu_s = work.rescale_measured_cpu_time(self._draft, name, factor)
            else:
                cpu_s = work.set_measured_cpu_time(self._draft, name, usages[name]["cores"], rate)
            cpu_times_s = {key: cpu_s * (own.mean_s / mean.mean_s) for key, own in times.items()}
        else:
            cpu_s = 0.0  # An unknown service without spans is probably not in the swarm.
            if name in self._traced or program.is_stateful or image:
                cpu_s = work.assume_cpu_time(self._draft, name, program.facts["cost"]["cpu"], mean)
            cpu_times_s = {key: min(cpu_s, own.mean_s) for key, own in times.items()}
        service_work = settings.get("work", {})
        service_work.pop("io_wait", None)
        return {
            key: work.build_route_work_settings(own, cpu_times_s[key], cpu_s)
            for key, own in times.items()
        }

    def _compute_route_percentages(
        self, name: str, keys: Sequence[Endpoint]
    ) -> dict[Endpoint, str]:
        """Return each route's percentage of the requests to the service `name`, such as "25%".

        `keys` are its routes. The busiest is omitted, because a scenario gives it the remainder.
        """
        weights = {key: self._external_rates.get(key, 0.0) for key in keys}
        if name in self._queue_by_consumer:
            weights = {key: self._rates[key] * self._routes[key].is_consumer for key in keys}
        if not any(weights.values()):
            weights = {key: self._rates[key] for key in keys}
        busiest = max(keys, key=weights.__getitem__)
        total = sum(weights.values()) or 1
        return {key: format_fraction(weights[key] / total) for key in keys if key != busiest}

    def _format_target(self, callee: Endpoint) -> str:
        if (name := self._draft.get_target_name(callee.service)) != callee.service:
            return name  # The members of a replica set do not share their routes.
        is_known = callee in self._routes or callee.service not in self._traced
        return callee.service + (self._names.get(callee, "") if is_known else "")

    def _build_call_target_settings(self, caller: Endpoint, step: Step) -> dict[str, Any]:
        (callee, _, broker), _ = step
        if broker:
            return {"publish": self._queue_by_consumer[callee.service]}
        totals = self._routes[caller].steps[step]
        # Only one of a request's calls to a database opens the connection.
        is_new = (
            2 * totals.session_count > totals.call_count
            or self._app.statistics.opens_connection_per_call(caller.service, callee.service)
        )
        return {"to": self._format_target(callee)} | ({"connection": "new"} if is_new else {})

    def _attach_to_shared_network(
        self, links: Sequence[tuple[str, str]], added: Collection[str]
    ) -> set[str]:
        """Attach services to an extra network, `traced`, so that the traced calls can connect.

        These are the `links` without a common network, and the `added` ones that only traces show.

        Returns:
            The names of the attached services.
        """
        services = self._draft.services
        networks = {
            name: settings.get("networks") or self._imported.services.get(name, {}).get("networks")
            for name, settings in services.items()
        }
        joined = {*added}
        for caller, callee in links:
            if not set(networks[caller] or ()) & set(networks[callee] or ()):
                joined |= {caller, callee}
        for name in joined:
            own = services[name].get("networks", ())
            own = own if isinstance(own, dict) else dict.fromkeys(own)
            services[name]["networks"] = own | {TRACED_CALLS_NETWORK_NAME: None}
            self._draft.networks[TRACED_CALLS_NETWORK_NAME] = {}
        return joined
