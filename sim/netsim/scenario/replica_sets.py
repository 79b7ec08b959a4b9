"""Resolution of the calls and workloads that go to a replica set, and the presets of such sets."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from netsim.core.messages import message
from netsim.scenario.call_graph import get_call_graph, iter_clients
from netsim.scenario.calls import ClientSpecT, transform_clients
from netsim.scenario.findings import Finding, make_finding
from netsim.scenario.member_access import SENTINEL_CANDIDATES, is_sentinel
from netsim.scenario.problems import PathTuple
from netsim.scenario.programs import Program, identify_endpoint, identify_program
from netsim.scenario.schema.replica_sets import ReplicaSetSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.targets import Target, TargetGroup
from netsim.scenario.target_names import resolve_target_to_endpoint

_REPLICA_SET_KEY_PREFIX = "replica_set."
_SENTINEL = "sentinel"


def resolve_replica_set_targets(scenario: Scenario) -> Scenario:
    """Return a scenario in which calls and workloads to a replica set target its member services.

    Each such `to` value becomes a group, with one target for each member.
    """

    def resolve(_: PathTuple, source: str, client: ClientSpecT) -> ClientSpecT:
        if not isinstance(client.to, Target):
            return client
        name = client.to.host
        port = client.to.port
        spec = scenario.replica_sets.get(name)
        members = [each for each in spec.members if each in scenario.services] if spec else []
        if not members:
            return client
        hosts = client.hosts
        members.sort(key=lambda each: hosts.index(each) if each in hosts else len(hosts))
        targets = [Target(member, port) for member in members]
        if resolve_target_to_endpoint(scenario, Target(source)) not in scenario.endpoints:
            targets = [_find_published_address(scenario, member, port) for member in members]
        target = TargetGroup(name, tuple(targets), replica_set=name)
        return client.model_copy(update={"to": target})

    return transform_clients(scenario, resolve) if scenario.replica_sets else scenario


def _find_published_address(scenario: Scenario, member: str, port: int | None) -> Target:
    """Return the `SERVICE:PORT` target at which a client outside Docker reaches a set's member.

    The published port that matches `port` is preferred, and otherwise the first one is used. The
    result is only the service name `member` if it has no ports.
    """
    ports = scenario.services[member].ports
    matching = [each for each in ports if port and port in (each.target, each.published)]
    return next((Target(member, each.published) for each in matching or ports), Target(member))


def identify_replica_set_software(spec: ReplicaSetSpec) -> Program:
    """Return the program that a replica set's `software` names."""
    return identify_program("", software=spec.software)


def compute_replica_set_preset(spec: ReplicaSetSpec) -> dict[str, Any]:
    """Return the default settings, such as `failover`, that a replica set's `software` implies.

    The values are written as in a scenario file.
    """
    values = identify_replica_set_software(spec).compute_settings(spec.software_options, cores=1)
    return {
        key.removeprefix(_REPLICA_SET_KEY_PREFIX): value
        for key, value in values.items()
        if key.startswith(_REPLICA_SET_KEY_PREFIX)
    }


def apply_replica_set_preset(spec: ReplicaSetSpec) -> ReplicaSetSpec:
    """Return a replica set whose omitted keys have the values of its software.

    The filled-in keys do not count as set, so the function can be applied again after a change of
    `software_options`.
    """
    values = compute_replica_set_preset(spec)
    preset = ReplicaSetSpec.model_validate({"members": spec.members, **values})
    fields = {key: getattr(preset, key) for key in values if key not in spec.model_fields_set}
    return ReplicaSetSpec.model_construct(spec.model_fields_set, **(dict(spec) | fields))


def _list_sentinels(scenario: Scenario) -> tuple[str, ...]:
    """Return the services that run Sentinel, going by their software or their name."""
    return tuple(name for name in scenario.services if is_sentinel(scenario, name))


def add_sentinels_as_voters(scenario: Scenario, spec: ReplicaSetSpec) -> ReplicaSetSpec:
    """Return a Redis replica set that omits `voters` with the scenario's Sentinels as voters."""
    is_redis = (spec.software or _SENTINEL).endswith(_SENTINEL) and all(
        identify_endpoint(scenario, name).name in SENTINEL_CANDIDATES for name in spec.members
    )
    sentinels = _list_sentinels(scenario) if is_redis and spec.voters is None else ()
    return spec.model_copy(update={"voters": sentinels}) if sentinels else spec


def find_unused_sentinels(scenario: Scenario) -> Iterator[Finding]:
    """Yield a finding if there are Sentinels and Redis services, but no replica set has them."""
    sentinels = _list_sentinels(scenario)
    if not sentinels or any(find_replica_set_of(scenario, name) for name in sentinels):
        return
    members = [
        name
        for name in scenario.services
        if identify_endpoint(scenario, name).name == "redis" and name not in sentinels
    ]
    if members and not any(find_replica_set_of(scenario, name) for name in members):
        detail = message("scenario.unused_sentinel", service=sentinels[0], members=members)
        location = scenario.get_location(("services", sentinels[0]))
        fix = message("scenario.add_replica_set", members=members)
        yield make_finding("replica-set-missing", location, detail, fix)


def find_replica_set_of(scenario: Scenario, service: str) -> str | None:
    """Return the replica set in which a service is a member or a voter, or None."""
    sets = scenario.replica_sets.items()
    return next((name for name, s in sets if service in (*s.members, *s.voting_services)), None)


def find_calls_that_bypass_replica_sets(scenario: Scenario) -> Iterator[Finding]:
    """Yield a finding for each call or workload that names a member instead of its replica set."""
    for name, spec in scenario.replica_sets.items():
        for path, source, client in iter_clients(scenario):
            member = get_call_graph(scenario).edge_by_path[path].callee_label
            is_direct = member in spec.members and isinstance(client.to, Target)
            if is_direct and find_replica_set_of(scenario, source) != name:
                detail = message(
                    "scenario.replica_set_bypassed", caller=source, service=member, replica_set=name
                )
                fix = message("scenario.call_replica_set", replica_set=name)
                yield make_finding("replica-set-bypassed", scenario.get_location(path), detail, fix)
