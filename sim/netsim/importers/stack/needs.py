"""Reads from a service's commands which other services its start and its health check need.

`data/needs.yaml` lists the commands. One counts only if its failure ends the script or is retried.
A proxy also needs each service whose name it looks up at its start.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from functools import cache, partial
from typing import Any, NamedTuple

from netsim.core.data_files import load_data_table
from netsim.core.grouping import group_by_key
from netsim.importers.repository.files import Location
from netsim.importers.repository.processes import Process, list_steps, load_process_rules
from netsim.importers.repository.retries import OnFailure
from netsim.importers.stack.addresses import find_hosts_and_ports_in_setting, list_hosts_in_command
from netsim.importers.stack.call_graph import (
    CONFIDENCE_ASSUMED,
    CONFIDENCE_EXPLICIT,
    StackCall,
    infer_calls,
)
from netsim.importers.stack.conventions import is_one_shot
from netsim.importers.stack.host_names import HostResolver
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import identify_service
from netsim.importers.stack.proxies import get_proxy, list_proxies
from netsim.importers.stack.replica_sets import list_replica_sets
from netsim.importers.stack.service import StackService

_Rule = Mapping[str, Any]
#: With these options, a client does not connect to the host that it names.
_OTHER_ADDRESS_PATTERN = re.compile(r"--(?:resolve|connect-to|unix-socket)\b")
_HOST_PATTERN = re.compile(
    r"/dev/tcp/([\w.-]+)/|(?:^| )-h([a-z][\w.-]*)|(?:^| )([\w.-]+) \d{2,5}\b"
)


class Need(NamedTuple):
    """A service that a command needs, what happens without it, and where the command is."""

    service: str
    on_failure: OnFailure
    location: Location


class StartNeeds(NamedTuple):
    """The needs of a start, as the keys of `image` describe them."""

    services: tuple[str, ...]
    waits: bool
    max_wait_s: float | None
    location: Location


class NeedFinder:
    """Finds the needs of the services of one stack."""

    def __init__(self, stack: Stack) -> None:
        self.stack = stack
        self._resolver = HostResolver(stack)
        self._list_calls = cache(partial(infer_calls, stack))
        self._list_lookups = cache(self._group_lookups_by_caller)

    def _group_lookups_by_caller(self) -> dict[str, list[StackCall]]:
        explicit = (each for each in self._list_calls() if each.confidence == CONFIDENCE_EXPLICIT)
        proxies = list_proxies(self.stack)  # A route to such a server is for its operators.
        return group_by_key(
            (x.source, x) for x in explicit if x.start_need and x.source not in proxies
        )

    def find_start_needs(self, service: StackService) -> StartNeeds | None:
        """Return what a service's entrypoint and command need, or None if they show nothing."""
        needs = [*self._iter_needs(service, service.first_process), *self._iter_lookups(service)]
        needs += self._iter_proxy_names(service)
        if not needs:
            return None
        first = {each.service: each.on_failure for each in reversed(needs)}
        waits = all(each.retries for each in first.values())
        # A script that goes on after its wait exits only if a later command fails.
        fatal = {each.service for each in needs if each.on_failure.exits}
        limits_s = [each.limit_s for name, each in first.items() if each.limit_s and name in fatal]
        names = tuple(dict.fromkeys(each.service for each in needs))
        max_wait_s = min(limits_s, default=None) if waits else None
        return StartNeeds(names, waits, max_wait_s, needs[0].location)

    def _iter_lookups(self, service: StackService) -> Iterator[Need]:
        """Yield the configuration servers and registries that a service's settings name.

        A client exits without its settings, unless they are optional, and waits for a registry.
        """
        values = (str(x.value) for x in service.get_mapping_at_path("environment").values())
        is_optional = any(each.startswith("optional:") for each in values)
        for call in self._list_lookups().get(service.name, ()):
            is_registry = call.start_need == "registry"
            if self._can_be_needed(service, call.to) and (is_registry or not is_optional):
                on_failure = OnFailure(exits=not is_registry, retries=is_registry)
                yield Need(call.to, on_failure, (call.file, call.line))

    def _iter_proxy_names(self, service: StackService) -> Iterator[Need]:
        """Yield the services that a proxy looks up at its start, also those without replicas."""
        for server in get_proxy(self.stack, service.name).start_names:
            contacted = self._resolver.map_contacted_services(service.name, [server.host])
            for name in contacted.keys() - {service.name}:
                is_lasting = not is_one_shot(self.stack.services[name])
                if is_lasting and self.stack.list_shared_networks(service.name, name):
                    yield Need(
                        name, OnFailure(exits=True, retries=False), server.directive.location
                    )

    def list_check_needs(self, service: StackService) -> tuple[str, ...]:
        """Return the other services without which a service's health check fails."""
        check = service.healthcheck
        if not (check and service.has_healthcheck and service.health_test):
            return ()
        kind, *words = service.health_test
        start = service.first_process._replace(
            arguments=words if kind == "CMD" else ["sh", "-c", " ".join(words or [kind])],
            location=check.location,
        )
        return tuple(dict.fromkeys(each.service for each in self._iter_needs(service, start)))

    def _iter_needs(self, service: StackService, start: Process) -> Iterator[Need]:
        for step in list_steps(start, service.files, _compile_known_waiters()):
            rule, on_failure = _match_rule(step)
            if rule is None or not (on_failure.exits or on_failure.retries):
                continue
            for name in self._list_targets(service, step, rule):
                if self._can_be_needed(service, name):
                    yield Need(name, on_failure, step.location)

    def _list_targets(self, service: StackService, step: Process, rule: _Rule) -> Sequence[str]:
        text = " ".join(step.arguments[1:]).partition(" -- ")[0]
        if _OTHER_ADDRESS_PATTERN.search(text):
            return ()
        hosts = list_hosts_in_command(text)
        hosts += [host for groups in _HOST_PATTERN.findall(text) for host in groups if host]
        if not hosts:
            listed = " ".join(step.environment.get(x, "") for x in rule.get("variables", ()))
            hosts = [host for host, _ in find_hosts_and_ports_in_setting(listed, "HOSTS")]
        named = list(self._resolver.map_contacted_services(service.name, hosts))
        return named if hosts else self._find_store(service, rule.get("stores", ()))

    def _find_store(self, service: StackService, kinds: Sequence[str]) -> Sequence[str]:
        """Return the data store that a command without a host uses, if only one fits."""
        if not kinds or identify_service(service).is_stateful:
            return ()
        callees = {
            call.to: identify_service(self.stack.services[call.to])
            for call in self._list_calls()
            if call.source == service.name and call.confidence != CONFIDENCE_ASSUMED
        }
        for kind in kinds:
            fitting = [n for n, x in callees.items() if kind == x.role or kind in x.product]
            if fitting:
                return () if fitting[1:] else [self._widen_to_replica_set(fitting[0])]
        return ()

    def _widen_to_replica_set(self, name: str) -> str:
        """Return the replica set of a member, as the application's own client finds the others."""
        return next((x.name for x in list_replica_sets(self.stack) if name in x.members), name)

    def _can_be_needed(self, service: StackService, name: str) -> bool:
        sets = {each.name: each.members[0] for each in list_replica_sets(self.stack)}
        name = sets.get(name, name)
        other = self.stack.services[name]
        is_reachable = bool(self.stack.list_shared_networks(service.name, name))
        is_lasting = other.has_tasks and not is_one_shot(other)
        return name != service.name and is_reachable and is_lasting


def _match_rule(step: Process) -> tuple[_Rule | None, OnFailure]:
    """Return the rule for a command, if it has one, and what happens if its service is away."""
    table = load_data_table("needs.yaml")
    text = step.text.partition(" -- ")[0]
    is_silent = re.match(rf"(?:{load_process_rules()['helpers']})(?: |$)", text)
    is_wrapper = re.match(r"\w*sh( -\S+)* -\w*c ", text)
    if "/dev/tcp/" in text and not is_wrapper:
        return {}, step.on_failure
    if is_wrapper or (is_silent and not re.match(r"(curl|wget|nc|wait)\b", text)):
        return None, step.on_failure
    for rule in table["waiters"].values():
        if _search(rule, text):
            return rule, _read_wait(rule, step)
    rules = (each for each in table["commands"].values() if _search(each, text))
    if not step.on_failure.retries:
        rules = (each for each in rules if not each.get("only_in_loop"))
    # Whatever a loop repeats waits for the hosts that it names.
    return next(rules, {} if step.on_failure.retries else None), step.on_failure


def _search(rule: _Rule, text: str) -> bool:
    command = rule["command"]
    pattern = command if isinstance(command, str) else "|".join(command)
    return re.search(rf"(?:^|[ /])(?:{pattern})(?= |$)", text) is not None


def _read_wait(rule: _Rule, step: Process) -> OnFailure:
    if step.on_failure.retries:
        return step.on_failure
    options, _, command = step.text.partition(" -- ")
    given = re.search(rule.get("timeout", "(?!)"), options)
    limit_s = int(given[1]) if given else rule.get("timeout_s")
    goes_on = command and not re.search(rule.get("strict", ""), options)
    return OnFailure(step.on_failure.exits and not goes_on, retries=True, limit_s=limit_s or None)


@cache
def _compile_known_waiters() -> re.Pattern[str]:
    """Return the pattern of the public wait scripts, whose code need not be read."""
    rules = load_data_table("needs.yaml")["waiters"].values()
    names = "|".join(rule["command"] for rule in rules if "timeout" in rule)
    return re.compile(rf"(?:\w*sh \S*?)?(?:{names})(?= |$)")
