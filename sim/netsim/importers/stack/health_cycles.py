"""Finds health checks that wait for each other.

Swarm adds a task to DNS only after the task is healthy, so no check in such a cycle can pass.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence

from netsim.core.messages import message
from netsim.importers.stack.addresses import list_hosts_in_command
from netsim.importers.stack.host_names import (
    HostResolver,
)
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.replica_sets import list_replica_sets
from netsim.importers.stack.service import StackService
from netsim.scenario.call_graph import find_reachable
from netsim.scenario.findings import Finding, SourceLocation, make_finding

#: The end of a command that only turns its failure into the exit code that Docker expects.
_FAILURE_SUFFIX_PATTERN = re.compile(r"\|\| ?(?:exit [1-9]\d*|false|kill\b[^;&|]*)")
#: A command that can pass although one of its parts fails, or that resolves names by itself.
_ALTERNATIVE_PATTERN = re.compile(r"\|\||;\s*\S|(?:^|\s)!\s|--(?:resolve|connect-to|unix-socket)\b")


def find_health_check_cycles(stack: Stack) -> Iterator[Finding]:
    """Yield an error for each group of services that can never become healthy."""
    commands = {name: get_strict_command(each) for name, each in stack.services.items()}
    resolver = HostResolver(stack)
    named = {name: list_hosts_in_command(text) for name, text in commands.items()}
    awaited = {name: resolver.map_contacted_services(name, hosts) for name, hosts in named.items()}
    for name, hosts in awaited.items():
        if name in hosts:
            detail = message("stack.health_check_own_name", service=name, host=hosts[name])
            fix = message("stack_fix.check_localhost")
            yield make_finding("healthcheck-own-name", _locate(stack, name), detail, fix)
    for cycle in _list_cycles(awaited):
        detail = message("stack.health_check_cycle", services=cycle)
        fix = message("stack_fix.check_localhost")
        yield make_finding("healthcheck-cycle", _locate(stack, cycle[0]), detail, fix)
    yield from _find_quorum_checks(stack, commands)


def get_strict_command(service: StackService) -> str:
    """Return a service's health check if it needs every host that it names, and otherwise ""."""
    if not (service.has_healthcheck and service.has_tasks):
        return ""
    text = _FAILURE_SUFFIX_PATTERN.sub("", " ".join(" ".join(service.health_test).split()))
    # Semicolons and alternatives in quoted code are not the shell's.
    is_shell = service.health_test[:1] != ("CMD",) or re.search(r"sh -\w*c ", text)
    return "" if is_shell and _ALTERNATIVE_PATTERN.search(text) else text


def _list_cycles(awaited: Mapping[str, Mapping[str, str]]) -> list[tuple[str, ...]]:
    """Return the groups of several services in which each one waits for all others."""
    reached = {name: find_reachable(hosts, awaited.__getitem__) for name, hosts in awaited.items()}
    groups = (
        tuple(other for other in awaited if other in reached[name] and name in reached[other])
        for name in awaited
        if reached[name]
    )
    return [group for group in dict.fromkeys(groups) if len(group) > 1]


def _find_quorum_checks(stack: Stack, commands: Mapping[str, str]) -> Iterator[Finding]:
    """Find replica sets whose members all wait for a quorum, and so for each other."""
    for replica_set in list_replica_sets(stack):
        check = replica_set.program.facts.get("quorum_check")
        members: Sequence[str] = replica_set.members
        if not check or len(members) < 2:
            continue
        if all(re.search(check["pattern"], commands[name]) for name in members):
            detail = message("stack.health_check_quorum", services=members)
            fix = message("stack_fix.check_without_quorum")
            yield make_finding("healthcheck-cycle", _locate(stack, members[0]), detail, fix)


def _locate(stack: Stack, name: str) -> SourceLocation:
    service = stack.services[name]
    check = service.healthcheck
    return (check and check.get_child("test")) or service.location
