"""Checks of replica sets, and of the calls and workloads whose target is several services."""

from __future__ import annotations

from netsim.scenario.call_graph import get_call_graph
from netsim.scenario.problems import PathTuple, suggest_valid_names
from netsim.scenario.programs import load_program_files
from netsim.scenario.replica_sets import apply_replica_set_preset, identify_replica_set_software
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.replica_sets import ReplicaSetSpec
from netsim.scenario.schema.targets import Target
from netsim.scenario.target_names import resolve_target_to_endpoint
from netsim.scenario.validation.collector import ProblemCollector


def check_replica_sets(collector: ProblemCollector) -> None:
    """Report replica sets with unknown services, a name that is taken, or no failover time."""
    scenario = collector.scenario
    owners = dict[str, str]()
    taken = {*scenario.endpoints, *scenario.node_names(), *scenario.external, "outside"}
    for name, spec in scenario.replica_sets.items():
        path = ("replica_sets", name)
        if name in taken and name not in spec.members:
            text = f'"{name}" is already the name of a service, container or node'
            collector.report(path, "NAME_CLASH", text, "choose another name", of_key=True)
        if not spec.members:
            collector.report_mismatch((*path, "members"), "BAD_VALUE", "at least one service", [])
        for key, services in (("members", spec.members), ("voters", spec.voters or ())):
            for index, service in enumerate(services):
                here = (*path, key, index)
                collector.check_reference(here, service, scenario.services, "service")
                if service in services[:index] or (key == "members" and service in owners):
                    text = f'service "{service}" is already listed in "{owners.get(service, name)}"'
                    collector.report(here, "BAD_VALUE", text, "remove it")
        owners |= dict.fromkeys(spec.members, name)
        if spec.shards > 1 and spec.mode != "primary":
            text = f'a set with shards cannot have the mode "{spec.mode}"'
            collector.report((*path, "shards"), "UNSUPPORTED", text, 'remove "shards" or "mode"')
        _check_replica_set_software(collector, path, spec)


def _check_replica_set_software(
    collector: ProblemCollector, path: PathTuple, spec: ReplicaSetSpec
) -> None:
    program = identify_replica_set_software(spec)
    if "replica_set.failover" not in program.facts and (spec.software or not spec.failover):
        names = sorted(n for n, f in load_program_files().items() if "replica_set.failover" in f)
        text = f'netsim does not know the failover time of replica set "{path[-1]}"'
        fix = f'set either "failover" (such as 10s) or "software" (one of {", ".join(names)})'
        collector.report((*path, "software") if spec.software else path, "MISSING", text, fix)
        return
    known = program.facts["options"]
    for key, value in spec.software_options.items():
        here = (*path, "software_options", key)
        if key not in known:
            help = suggest_valid_names(key, known, "options") if known else 'set "software"'
            collector.report(here, "UNKNOWN_KEY", f'unknown option "{key}"', help, of_key=True)
        elif program.parse_option(key, value) is None:
            collector.report_mismatch(here, "BAD_VALUE", f'a valid value for "{key}"', value)


def check_multi_service_targets(collector: ProblemCollector) -> None:
    """Validate the calls and workloads that target a replica set or an alias of several services.

    The general checks of calls and workloads cover each member by itself.
    """
    scenario = collector.scenario
    for edge in get_call_graph(scenario).edges:
        client = edge.spec
        members = edge.callees if client.to.replica_set else ()
        for index, host in enumerate(client.hosts):
            collector.check_reference((*edge.path, "hosts", index), host, members, "member")
        backups = set(getattr(client, "backups", ()))
        others = edge.callees[: -len(backups)]
        if backups and (members or not others or backups != set(edge.callees) - set(others)):
            text = '"backups" must name the last services in "to", and not all of them'
            help = 'write "to: [main, spare]" and "backups: [spare]"'
            collector.report((*edge.path, "backups"), "BAD_VALUE", text, help)
        if isinstance(client.to, Target):
            continue
        names = edge.callees
        specs = [scenario.endpoints[name] for name in names if name in scenario.endpoints]
        sender = resolve_target_to_endpoint(scenario, Target(edge.source))
        is_external = sender not in scenario.endpoints
        if is_external and not all(_has_own_mesh_port(collector, name) for name in names):
            reason = "not all its members have one replica and a port in the routing mesh"
            help = "send from a service on the members' network"
        elif len({tuple(getattr(spec, "routes", ())) for spec in specs}) > 1:
            reason, help = "its services have different routes", "give them the same routes"
        elif client.to.replica_set and getattr(client, "discovery", None) is not None:
            reason, help = '"discovery" lists the tasks of one service', 'remove "discovery"'
        elif isinstance(client, WorkloadSpec) and _is_sharded(collector, client.to.replica_set):
            reason, help = "a workload cannot choose among shards", "call it from a service"
        elif isinstance(client, WorkloadSpec) and (client.bulk or client.datagram):
            reason = "the workload sends no requests"
            help = f'send to service "{names[0]}"'
        else:
            continue
        text = f'cannot simulate traffic to "{client.to.label}", because {reason}'
        collector.report((*edge.path, "to"), "UNSUPPORTED", text, help)


def _is_sharded(collector: ProblemCollector, replica_set: str | None) -> bool:
    spec = collector.scenario.replica_sets.get(replica_set or "")
    return spec is not None and apply_replica_set_preset(spec).shards > 1


def _has_own_mesh_port(collector: ProblemCollector, name: str) -> bool:
    service = collector.scenario.services[name]
    modes = {port.mode for port in service.ports if port.published}
    return modes == {"ingress"} and service.replicas == 1 and not service.is_global
