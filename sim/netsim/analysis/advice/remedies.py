"""What a person can do against a fault that cost too much: one function for each code of a cause, which proposes changes, the
likeliest first. `netsim.analysis.advice.faults` tries them.

A new remedy is a function in `REMEDIES`. It is given the scenario and where the cause is (``where`` of `netsim.core.cause.Cause`).
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Iterator
from ipaddress import IPv4Network
from typing import TYPE_CHECKING, Any

from netsim.analysis.advice.bottlenecks.base import Change, a_node, odd
from netsim.core.time_units import PS_PER_S
from netsim.core.units import format_memory, parse_duration
from netsim.scenario.call_graph import iter_calls, resolve_endpoint
from netsim.scenario.problems import PathTuple, format_key_path
from netsim.scenario.schema.work import RetrySpec

if TYPE_CHECKING:
    from netsim.scenario.schema.root import Scenario

#: What callers are advised to wait at most: far more than a call takes, and far less than TCP's own patience.
CALL_TIME_OUT_S = 1
#: The least period in which tasks may finish what they do (s).
GRACE_S = 60
#: So often clients are advised to ask again.
RETRIES = 2
#: From a manager's decision to stop a task until who asked just before it uses the next list, beside the time that a list lasts (s): a changed
#: list waits for up to 2 s (providersThrottleDuration of Traefik).
LIST_IN_USE_S = 5


def more_managers(scenario: Scenario, where: str) -> Iterator[Change]:
    """The next odd number of managers, which survives the loss of one."""
    groups = {name: spec.count for name, spec in scenario.nodes.items() if spec.role == "manager"}
    if not groups or any(one.promote or one.demote for one in scenario.operations):
        return  # who is a manager changes: what helps is another order of steps
    now = sum(groups.values())
    wanted = max(3, odd(now + 1))
    name, count = next(iter(groups.items()))
    yield Change.to(
        ("nodes", name, "count"), count + wanted - now, f"{wanted} managers (now {now})"
    )


def free_placement(scenario: Scenario, where: str) -> Iterator[Change]:
    """Without what ties the service to one host; else without any constraint."""
    service = scenario.services.get(where)
    if service is None or not service.placement.constraints:
        return
    texts = service.placement.constraints
    kept = tuple(text for text in texts if not text.startswith("node.hostname"))
    kept = kept if len(kept) < len(texts) else ()
    gone = ", ".join(text for text in texts if text not in kept)
    yield Change.to(
        ("services", where, "placement", "constraints"),
        kept,
        f"{where} without the constraint {gone} (first put its data where other nodes reach it, or it starts empty)",
        "[" + ", ".join(f"'{text}'" for text in kept) + "]",
    )


def more_room(scenario: Scenario, where: str) -> Iterator[Change]:
    """Old tasks that stop first, or a node more."""
    service = scenario.services.get(where)
    if service is not None and service.update_config.order == "start-first":
        path = ("services", where, "update_config", "order")
        yield Change.to(
            path, "stop-first", f"stop-first as the update order of {where} (now start-first)"
        )
    workers = [name for name, spec in scenario.nodes.items() if spec.role == "worker"]
    for name in (workers or list(scenario.nodes))[:1]:
        count = scenario.nodes[name].count
        yield Change.to(
            ("nodes", name, "count"), count + 1, f"{count + 1} {a_node(name)}s (now {count})"
        )


def more_memory(scenario: Scenario, where: str) -> Iterator[Change]:
    """Twice the limit, or what the process takes once it has started and as much again; on full nodes one node more."""
    service = scenario.services.get(where)
    limit = None if service is None else service.resources.limits.memory
    if service is None or limit is None:
        yield from more_room(scenario, where)
        return
    more = 2 * max(limit, service.memory.base)
    text = f"a memory limit of {format_memory(more)} for {where} (now {format_memory(limit)})"
    path = ("services", where, "resources", "limits", "memory")
    yield Change.to(path, more, text, f"{math.ceil(more / 2**20)}MiB")


def larger_subnet(scenario: Scenario, where: str) -> Iterator[Change]:
    """Twice the addresses, or four times."""
    network = scenario.networks.get(where)
    if network is None:
        return
    mask = scenario.swarm.default_addr_pool_mask_length
    now = IPv4Network(f"10.250.0.0/{mask}" if network.subnet is None else network.subnet)
    for larger in (now.supernet(more) for more in (1, 2) if now.prefixlen - more >= 8):
        text = f"a /{larger.prefixlen} for the network {where} (now /{now.prefixlen})"
        yield Change.to(("networks", where, "subnet"), str(larger), text)


def patient_checks(scenario: Scenario, where: str) -> Iterator[Change]:
    """A start period in which failures do not count, twice as long as the start takes."""
    service = scenario.services.get(where)
    if service is None or service.healthcheck is None:
        return
    check = service.healthcheck
    updated = [(one.update or {}).get(where, {}).get("image") for one in scenario.operations]
    later = [
        parse_duration(one["startup_time"])
        for one in updated
        if isinstance(one, dict) and "startup_time" in one
    ]
    longest = max(service.image.startup_time, *later, check.interval * check.retries)
    path = ("services", where, "healthcheck", "start_period")
    yield _seconds(
        path, 2 * longest // PS_PER_S, f"a start period of {{}} for the health check of {where}"
    )


def longer_grace(scenario: Scenario, where: str) -> Iterator[Change]:
    """Time to finish what is under way."""
    service = scenario.services.get(where)
    if service is not None:
        seconds = max(GRACE_S, 4 * service.stop_grace_period // PS_PER_S)
        yield _seconds(
            ("services", where, "stop_grace_period"),
            seconds,
            f"a stop grace period of {{}} for {where}",
        )


def _seconds(path: tuple[str, ...], seconds: int, text: str) -> Change:
    return Change.to(path, seconds * PS_PER_S, text.format(f"{seconds} s"), f"{seconds}s")


def retries(scenario: Scenario, where: str) -> Iterator[Change]:
    """Clients that ask again meet another task."""
    asking = [
        name
        for name, load in scenario.load.items()
        if load.bulk is None and load.datagram is None and not load.retries.max
    ]
    if asking:
        yield Change(
            {("load", name, "retries"): RetrySpec(max=RETRIES) for name in asking},
            {f"load.{name}.retries": str(RETRIES) for name in asking},
            f"{RETRIES} retries for {listed(asking)} (if a request may run twice)",
        )


def lists_of_tasks(scenario: Scenario) -> dict[str, tuple[str, int]]:
    """Services whose tasks a caller knows by a list of its own, as Traefik does: who calls, and how long a list lasts (ps)."""
    return {
        resolve_endpoint(scenario, call.to): (name, call.discovery)
        for name, service in scenario.services.items()
        for _, call in iter_calls(service)
        if call.discovery
    }


def newer_lists(scenario: Scenario, where: str) -> Iterator[Change]:
    """Against an old list of tasks: a process that serves on after SIGTERM until nobody has it on a list any more, which no list can be too old
    for; and lists that are younger, which help against deaths, too."""
    lists = lists_of_tasks(scenario)
    if where not in lists:
        return
    name, every_ps = lists[where]
    seconds = math.ceil((every_ps + LIST_IN_USE_S * PS_PER_S) / PS_PER_S)
    grace: PathTuple = ("services", where, "stop_grace_period")
    stop: PathTuple = ("services", where, "image", "shutdown_time")
    values: dict[PathTuple, Any] = {stop: None, grace: seconds * PS_PER_S}
    words = {format_key_path(stop): "null", format_key_path(grace): f"{seconds}s"}
    for i, operation in enumerate(scenario.operations):
        image, path = (
            (operation.update or {}).get(where, {}).get("image"),
            ("operations", i, "update", where, "image"),
        )
        if isinstance(image, dict) and "shutdown_time" in image:
            values[path] = {word: value for word, value in image.items() if word != "shutdown_time"}
            words[format_key_path((*path, "shutdown_time"))] = "null"
    if scenario.operations:
        yield Change(values, words, f"{where} serving on for {seconds} s after SIGTERM")
    calls: dict[PathTuple, str] = {
        ("services", name, *way): call.to
        for way, call in iter_calls(scenario.services[name])
        if call.discovery and call.discovery > PS_PER_S
    }
    if calls:
        own = {format_key_path((*path, "to")): to for path, to in calls.items()}
        yield Change(
            {(*path, "discovery"): PS_PER_S for path in calls},
            own | {format_key_path((*path, "discovery")): "1s" for path in calls},
            f"a new list for {name} each second (Traefik: providers.swarm.refreshSeconds=1)",
        )


def call_time_outs(scenario: Scenario, where: str = "") -> Iterator[Change]:
    """Callers that give up: without a time-out each request to a dead task holds its worker until TCP gives up after a quarter of an
    hour, and soon all of them wait for nobody."""
    calls: list[PathTuple] = [
        ("services", name, *way, "timeout")
        for name, service in scenario.services.items()
        for way, call in iter_calls(service)
        if call.timeout is None
    ]
    if calls:
        wait, names = f"{CALL_TIME_OUT_S} s", listed(str(path[1]) for path in calls)
        yield Change(
            dict.fromkeys(calls, CALL_TIME_OUT_S * PS_PER_S),
            {format_key_path(path): f"{CALL_TIME_OUT_S}s" for path in calls},
            f"a time-out of {wait} for the calls of {names} (they wait for a dead task for ever)",
        )


def listed(names: Iterable[str]) -> str:
    """``web, api and db``."""
    *first, last = dict.fromkeys(names)
    return f"{', '.join(first)} and {last}" if first else last


REMEDIES: dict[str, Callable[[Scenario, str], Iterator[Change]]] = {
    "no_majority": more_managers,
    "no_suitable_node": free_placement,
    "no_room": more_room,
    "memory": more_memory,
    "no_address": larger_subnet,
    "unhealthy": patient_checks,
    "grace_period": longer_grace,
    "undetected_node": retries,
    "unserved": call_time_outs,
    "old_list": newer_lists,
}
