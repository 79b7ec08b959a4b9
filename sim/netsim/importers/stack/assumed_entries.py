"""The entries of the `assumed` key that an import writes."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping

from netsim.core.grouping import group_by_key
from netsim.core.units import format_exact_duration
from netsim.importers.stack.call_graph import StackCall
from netsim.importers.stack.conventions import get_max_store_calls, get_round_trip_range
from netsim.importers.stack.draft import ScenarioDraft
from netsim.scenario.assumed_values import shorten_to_distribution
from netsim.scenario.assumptions import NO_CLIENT, ROUND_TRIP_PATH, Assumption
from netsim.scenario.problems import PathTuple, format_key_path
from netsim.scenario.schema.fabric import OutsideSpec
from netsim.scenario.schema.targets import Target

#: The value of the `assumed` key: the settings of each entry, by key path.
AssumedEntries = Mapping[str, object]


def list_assumed_entries(draft: ScenarioDraft) -> AssumedEntries:
    """Return an entry for each estimate and each guessed choice of a draft."""
    entries: dict[PathTuple, object] = {}
    for path, value, low, high, reason, is_fitted, _, is_incomplete in list_assumptions(draft):
        entry: dict[str, object] = {"value": _to_scalar(value)}
        if low != high:
            entry["range"] = [_to_scalar(low), _to_scalar(high)]
        if is_fitted:
            entry["fitted"] = True
        if is_incomplete:
            entry["incomplete"] = True
        entries[shorten_to_distribution(path)] = entry | {"reason": reason}
    choices = draft.choices | dict(_iter_grpc_choices(draft))
    for name, workload in draft.load.items():
        policy = workload.get("connection")
        if isinstance(policy, dict) and policy.get("new_share"):
            choices["load", name, "connection", "new_share"] = [policy["new_share"], "100%", "0%"]
    for path, (chosen, *others) in choices.items():
        if others:
            entries[path] = {"value": chosen, "alternatives": others}
    return {format_assumed_key(draft, path): entry for path, entry in entries.items()}


def list_assumptions(draft: ScenarioDraft) -> list[Assumption]:
    """Return the estimates of a draft, and the settings of calls that are guesses."""
    guesses = [*_iter_guessed_shares(draft), *_iter_guesses_on_stores(draft)]
    if draft.external_load and "rtt" not in draft.outside:
        rtt = format_exact_duration(OutsideSpec.defaults().rtt)
        guesses.append(
            Assumption(ROUND_TRIP_PATH, rtt, *get_round_trip_range(), "users in one region")
        )
    return [*draft.assumptions, *guesses]


def _iter_grpc_choices(draft: ScenarioDraft) -> Iterator[tuple[PathTuple, list[object]]]:
    """Yield whether each call with weak signs uses gRPC."""
    for path, call in _iter_calls(draft):
        if call.grpc_sign == "likely":
            yield (*path, "client"), [call.grpc_client, NO_CLIENT]
        elif call.grpc_sign == "possible" and not call.connection:
            yield (*path, "client"), [NO_CLIENT, call.grpc_client]


def _iter_calls(draft: ScenarioDraft) -> Iterator[tuple[PathTuple, StackCall]]:
    """Yield the calls that no measurement has replaced, each with its key path."""
    for name, calls in draft.calls.items():
        if not draft.services[name].get("routes"):
            yield from ((("services", name, "calls", i), x) for i, x in enumerate(calls))
    for call in draft.routed_calls:
        route = (draft.services[call.source].get("routes") or {}).get(f"/{call.to}", {})
        if route.get("calls") == [{"to": draft.format_target(call), **call.settings}]:
            yield ("services", call.source, "routes", f"/{call.to}", "calls", 0), call


def _iter_guessed_shares(draft: ScenarioDraft) -> Iterator[Assumption]:
    """Yield the shares of routes and calls that no measurement has replaced."""
    guessed = group_by_key((call.source, call) for call in draft.guessed_calls)
    for name, settings in draft.services.items():
        routes = settings.get("routes") or {}
        has_shares = any("share" in each for each in routes.values())
        if routes and not (has_shares or _are_all_requests_routed(draft, name)):
            percent = 100 / len(routes)
            share, low = f"{percent:.3g}%", f"{percent / 10:.3g}%"
            for route in routes if len(routes) > 1 else ():
                path = ("services", name, "routes", route, "share")
                yield Assumption(path, share, low, "100%", "an equal split")
        for index, call in enumerate(draft.calls.get(name, ())):
            if call in guessed.get(call.source, ()) and not routes:
                call_path = ("services", name, "calls", index, "share")
                yield Assumption(call_path, "100%", "1%", "100%", "one call per request")


def _are_all_requests_routed(draft: ScenarioDraft, name: str) -> bool:
    """Return whether only workloads that name a route reach a service, so that no share counts."""
    own = [x for x in draft.load.values() if Target.parse_url(x["to"]).name == name]
    if not own or any("route" not in each for each in own):
        return False
    return not any(name in draft.list_callees(other) for other in draft.services)


def _iter_guesses_on_stores(draft: ScenarioDraft) -> Iterator[Assumption]:
    """Yield the guesses about the calls to data stores that no measurement has replaced."""
    for call, role in draft.store_calls:
        calls = draft.calls.get(call.source, [])
        if call not in calls or draft.services[call.source].get("routes"):
            continue
        path = ("services", call.source, "calls", calls.index(call))
        high = str(max(get_max_store_calls(), 2 * call.count))
        yield Assumption((*path, "count"), str(call.count), "1", high, "calls per request")
        if role == "cache":
            reason = "a request fails if its cache does"
            yield Assumption((*path, "optional"), "false", "false", "false", reason)


def find_block_name(key: str, names: Collection[str]) -> str:
    """Return which of the named blocks has the value at a key path, or "" if none has."""
    starts = (key[: dot.start()] for dot in re.finditer(r"\.", key))
    return next((start for start in starts if start in names), "")


def _to_scalar(text: str) -> int | str:
    if text == "false":
        return False
    return int(text) if text.isdigit() else text


def format_assumed_key(draft: ScenarioDraft, path: PathTuple) -> str:
    """Format a key path in full, and name a call by its target instead of its position."""
    if path[2:3] == ("calls",):
        call = draft.calls[str(path[1])][int(path[3])]
        target = Target.parse(call.shared_name or draft.get_target_name(call.to))
        path = (*path[:2], f"calls[to={target.name}]", *path[4:])
    if path[2:3] == ("routes",):
        return format_key_path(path)
    return ".".join(map(str, path))
