"""Recognizes the replica sets of a stack, such as MongoDB members or Redis with Sentinels.

Services of the same software belong together if they have the same `replica_set` option, or if the
`primary` option of one names the other. So do those that all run in a `cluster` mode. The files in
`data/software` say where these options are.

An arbiter is recognized by its name or by Bitnami's variable, because `rs.initiate()` is not read.
A Redis Cluster takes its shards from `--cluster-replicas`, or has one replica each from six tasks
on. The members' addresses of each other are not calls. A live import reads no mounted files or
health checks.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from typing import Any
from urllib.parse import parse_qsl

from netsim.importers.stack.addresses import find_hosts_and_ports_in_setting
from netsim.importers.stack.host_names import HostResolver
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import (
    identify_service,
    read_options_as_program,
    read_service_options,
)
from netsim.importers.stack.service import StackService
from netsim.scenario.programs import OPTION_VALUE_UNKNOWN, Program, identify_program
from netsim.scenario.schema.client_presets import load_client_preset
from netsim.scenario.schema.types import NAME_REGEX

_REPLICA_SET_MEMBERSHIP_OPTIONS = ("replica_set", "primary")
#: Redis Cluster needs three primaries.
_MIN_SHARDS = 3
_URI_VALUE_PATTERN_BY_TYPE = {"count": r"[1-9]\d{0,5}", "flag": "true|false"}


@dataclass(frozen=True, slots=True)
class StackReplicaSet:
    """Services of a stack that replicate a data store and elect a primary, such as MongoDB.

    Attributes:
        name: The set's name in the scenario. It differs from all service names.
        program: The software that elects the primary.
        members: The services that can be the primary. The first one starts as the primary.
        helpers: The services that cannot be the primary, such as Redis Sentinels and arbiters.
        voters: All services that vote in an election.
        options: The software options found in the stack that affect failover, such as timeouts.
        shards: The number of parts of the data, if the software divides it.
    """

    name: str
    program: Program
    members: tuple[str, ...]
    helpers: tuple[str, ...] = ()
    voters: tuple[str, ...] = ()
    options: dict[str, int | str] = field(default_factory=dict)
    shards: int | None = None

    def to_settings(self, names: dict[str, str]) -> dict[str, Any]:
        """Return this set as an entry of a scenario's `replica_sets` section.

        `names` maps each service's name in the stack file to its name in the scenario.
        """
        settings: dict[str, Any] = {
            "software": self.program.name,
            "members": [names[each] for each in self.members],
            "voters": [names[each] for each in self.voters if self.voters != self.members],
            "shards": self.shards,
            "software_options": self.options,
        }
        return {key: value for key, value in settings.items() if value}


def list_replica_sets(stack: Stack) -> list[StackReplicaSet]:
    """Find the services of a stack that replicate a data store and elect a primary.

    A set needs at least two tasks that can be the primary.
    """
    hosts = HostResolver(stack)
    sets: list[StackReplicaSet] = []
    for group in _group_replicating_services(stack, hosts):
        taken = {*stack.services, *(each.name for each in sets)}
        if replica_set := _build_replica_set(stack, group, hosts, taken):
            sets.append(replica_set)
    return [_add_external_voters(stack, each, sets) for each in sets]


def read_driver_options(
    client: StackService, driver: str, members: tuple[str, ...]
) -> dict[str, object]:
    """Return the options of the client preset `driver` that a service's URI for a set has.

    Names are case-insensitive. A value that the preset cannot use, such as 0 for "no limit", is
    left out.
    """
    options: dict[str, object] = {}
    for node in client.get_mapping_at_path("environment").values():
        address, _, query = str(node.value).partition("?")
        given = dict(parse_qsl(query.lower())) if any(n in address for n in members) else {}
        for name, spec in load_client_preset(driver)["options"].items():
            kind = spec["type"]
            is_word = isinstance(kind, list)
            pattern = "|".join(kind) if is_word else _URI_VALUE_PATTERN_BY_TYPE.get(kind, "(?!)")
            value = given.get(name.lower(), "")
            if re.fullmatch(pattern, value):
                options[name] = value if is_word else json.loads(value)
    return options


def _get_data_store_name(service: StackService) -> str:
    """Return the name of the data store software that a service runs or monitors.

    For example, the result for a Redis Sentinel is the same as for Redis.
    """
    program = identify_service(service)
    return str(program.facts.get("monitors", program.name))


def _identify_set_software(service: StackService) -> Program:
    """Return the software of the set that a service would form, such as Galera for MariaDB."""
    program = identify_service(service)
    cluster = program.facts.get("cluster")
    if cluster and _read_option(service, cluster["option"]):
        return identify_program("", software=cluster["software"])
    return program


def _is_sharded(program: Program) -> bool:
    return "replica_set.shards" in program.facts


def _read_option(service: StackService, key: str) -> str:
    default = identify_service(service).facts["options"].get(key, {}).get("default", "")
    value = read_service_options(service).values.get(key, default)
    return "" if value == OPTION_VALUE_UNKNOWN else str(value)


def _may_replicate(service: StackService) -> bool:
    """Return whether a service keeps running software that can be part of a replica set."""
    if not service.has_tasks or service.mode.endswith("-job"):
        return False
    options = identify_service(service).facts["options"]
    return any(name in options for name in _REPLICA_SET_MEMBERSHIP_OPTIONS)


def _group_replicating_services(stack: Stack, hosts: HostResolver) -> list[list[StackService]]:
    """Return the groups of services that replicate each other, with the services in file order."""
    services = {name: each for name, each in stack.services.items() if _may_replicate(each)}
    groups: dict[str, set[str]] = {}
    for first, second in _iter_replica_set_peer_pairs(stack, services, hosts):
        if (
            second in services
            and len({_get_data_store_name(services[n]) for n in (first, second)}) == 1
        ):
            merged = groups.get(first, {first}) | groups.get(second, {second})
            groups |= dict.fromkeys(merged, merged)
    distinct = dict.fromkeys(frozenset(groups[name]) for name in services if name in groups)
    return [[services[name] for name in services if name in group] for group in distinct]


def _iter_replica_set_peer_pairs(
    stack: Stack, services: dict[str, StackService], hosts: HostResolver
) -> Iterator[tuple[str, str | None]]:
    """Yield pairs of service names whose settings suggest that they are in one replica set.

    The evidence is that one names the other as its primary, both have the same set name, or a
    client's connection string lists both. The second name can be None. The caller must check that
    both run the same data store.
    """
    set_names = {name: _read_option(each, "replica_set") for name, each in services.items()}
    # Such members meet at run time, so that no setting names the others.
    sharded = [n for n, each in services.items() if _is_sharded(_identify_set_software(each))]
    for name in sharded:
        yield from ((name, other) for other in sharded if stack.list_shared_networks(name, other))
    for name, service in services.items():
        primary = hosts.find_service(name, _read_option(service, "primary"))
        yield name, primary
        if primary or not set_names[name]:
            continue
        # A Sentinel whose configuration cannot be read watches the replicas next to it.
        is_monitor = "monitors" in identify_service(service).facts
        for other in services:
            is_watched = is_monitor and _read_option(services[other], "primary")
            is_peer = set_names[other] == set_names[name] or is_watched
            if is_peer and stack.list_shared_networks(name, other):
                yield name, other
    if not services:
        return
    # The members' configuration may be hidden in their image, but a client lists them.
    for client in stack.services.values():
        for key, node in client.get_mapping_at_path("environment").items():
            text = str(node.value)
            addresses = find_hosts_and_ports_in_setting(text, key)
            named = (hosts.find_service(client.name, host) or "" for host, _ in addresses)
            listed = [name for name in named if name in services]
            for name in listed:
                marker = identify_service(services[name]).facts.get("replica_set_uri")
                if marker and marker in text:
                    yield name, listed[0]


def _build_replica_set(
    stack: Stack, group: list[StackService], hosts: HostResolver, taken: set[str]
) -> StackReplicaSet | None:
    """Build a replica set from services that replicate each other.

    Returns None if their software has no automatic failover, or if fewer than two tasks can be the
    primary. `taken` holds the names that the set must not use.
    """
    programs = {each.name: _identify_set_software(each) for each in group}
    electors = [each for each in group if "replica_set.failover" in programs[each.name].facts]
    helpers = tuple(each.name for each in group if not _can_be_primary(each))
    named = {hosts.find_service(each.name, _read_option(each, "primary")) for each in group}
    members = sorted(
        (each for each in group if each.name not in helpers), key=lambda s: s.name not in named
    )
    task_count = sum(2 if each.mode == "global" else each.task_count for each in members)
    if not electors or task_count < 2:
        return None
    program = programs[electors[0].name]
    label = re.sub(r"[^\w-]", "-", _read_option(electors[0], "replica_set"))
    name = label if NAME_REGEX.fullmatch(label) else program.name
    while name in (*taken, "outside"):
        name += "-set"
    names = tuple(each.name for each in members)
    has_separate_voters = "replica_set.voters" in program.facts
    voters = helpers if has_separate_voters else (*names, *helpers)
    found = _read_set_options(stack, program, electors)
    shards = _count_shards(task_count, found) if _is_sharded(program) else None
    formulas = " ".join(
        entry.get("formula", "")
        for key, entry in program.facts.items()
        if key.startswith("replica_set.")
    )
    options = {key: value for key, value in found.items() if key in re.findall(r"\w+", formulas)}
    return StackReplicaSet(name, program, names, helpers, voters, options, shards)


def _count_shards(task_count: int, options: dict[str, int | str]) -> int:
    """Return a cluster's number of shards. Each has a replica if there are enough tasks."""
    usual = int(task_count >= 2 * _MIN_SHARDS)
    return max(1, task_count // (1 + int(options.get("cluster_replicas", usual))))


def _can_be_primary(service: StackService) -> bool:
    return (
        identify_service(service).is_stateful
        and _read_option(service, "member_mode") not in ("arbiter", "hidden")
        and "arbiter" not in service.name
    )


def _read_set_options(
    stack: Stack, program: Program, electors: list[StackService]
) -> dict[str, int | str]:
    """Return the options of a set's software, such as an election timeout.

    They are read from `electors`, the services that elect the primary, and from any service that
    runs a setup script for them.
    """
    marker = program.facts.get("setup_command", "")
    sources = [read_service_options(each).values for each in electors]
    sources += [read_options_as_program(each, program).values for each in electors]
    if marker:
        for service in stack.services.values():
            # A script that configures the set names its members.
            text = str(service.node.to_python())
            if marker in text and any(each.name in text for each in electors):
                sources.append(read_options_as_program(service, program).values)
    return {
        key: value
        for values in reversed(sources)
        for key, value in values.items()
        if value != OPTION_VALUE_UNKNOWN
    }


def _add_external_voters(
    stack: Stack, replica_set: StackReplicaSet, sets: list[StackReplicaSet]
) -> StackReplicaSet:
    """Return a replica set with the external store that holds its elections as its voters.

    An example of such a store is etcd. It can itself be one of the stack's replica `sets`. A set
    whose software needs no such store is returned unchanged.
    """
    if not (store := replica_set.program.facts.get("votes_in")):
        return replica_set
    first = replica_set.members[0]
    reachable = [
        name
        for name, service in stack.services.items()
        if identify_service(service).name == store and stack.list_shared_networks(first, name)
    ]
    clusters = (each.members for each in sets if each.members[0] in reachable)
    return replace(replica_set, voters=next(clusters, tuple(reachable[:1])))
