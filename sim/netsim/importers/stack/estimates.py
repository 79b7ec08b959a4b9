"""Estimates what a stack file does not specify: nodes, CPU time per request, calls and load.

Each assumption has a range and a reason, so that the user can replace it and the analysis can vary
it to see whether it matters.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from netsim.core.formatting import join_with_conjunction
from netsim.core.grouping import group_by_key
from netsim.core.units import format_events_per_second, parse_events_per_second, parse_memory
from netsim.importers.stack.assumed_load import find_sustainable_rate
from netsim.importers.stack.call_graph import CONFIDENCE_ASSUMED, CONFIDENCE_INFERRED, StackCall
from netsim.importers.stack.conventions import get_external_kinds
from netsim.importers.stack.draft import ScenarioDraft, ServiceCapacity, format_location
from netsim.importers.stack.entry_points import (
    CallTree,
    StackEntryPoint,
    build_call_tree,
    list_split_targets,
)
from netsim.importers.stack.external import find_external_addresses
from netsim.importers.stack.given_nodes import build_given_nodes, spread_over_zones
from netsim.importers.stack.host_names import list_dns_names
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.names import (
    choose_free_name,
    name_alias,
    name_network,
    rename_clashing_node_groups,
)
from netsim.importers.stack.nodes import (
    estimate_cluster_nodes,
    list_unschedulable_services,
)
from netsim.importers.stack.programs import (
    identify_service,
    infer_service_role,
    read_service_options,
)
from netsim.importers.stack.proxies import OUTER_TRAEFIK, get_proxy
from netsim.importers.stack.proxy_calls import plan_upstreams
from netsim.importers.stack.service import NODE_ID_HOSTNAME_PREFIX, StackService, parse_constraints
from netsim.importers.stack.translate import (
    StackTranslator,
    read_open_file_limit,
)
from netsim.scenario.assumptions import EXTERNAL_PROXY_SERVICE_NAME
from netsim.scenario.cluster_options import ClusterOptions
from netsim.scenario.engine_versions import get_default_release, get_engine_behavior_value
from netsim.scenario.instance_types import apply_machine_defaults
from netsim.scenario.programs import identify_program
from netsim.scenario.schema.connection import ConnectionPolicy
from netsim.scenario.schema.targets import Target

#: Assumed load in req/s, for ordinary stacks and for stacks that serve a language model.
DEFAULT_RPS, DEFAULT_LLM_RPS = 50.0, 1.0
#: Assumed client timeout, for ordinary stacks and for stacks that serve a language model.
DEFAULT_CLIENT_TIMEOUT, DEFAULT_LLM_CLIENT_TIMEOUT = "10s", "2m"
#: The clients with which the swarm lab validates updates and crashes: half of the requests open a
#: connection, and the others reuse one that has been idle for 4 s.
DEFAULT_CLIENT = {"new_share": "50%", "reuse_interval": "4s"}
#: All simulated nodes report this platform.
_ASSUMED_NODE_PLATFORM = {"node.platform.os": "linux", "node.platform.arch": "x86_64"}
DEFAULT_SUBNET_ADDRESSES = 254
#: The open files of an assumed proxy. Traefik, Caddy and HAProxy raise the default themselves.
EXTERNAL_PROXY_OPEN_FILES = 65_536


def build_scenario_draft(
    stack: Stack,
    translator: StackTranslator,
    graph: Sequence[StackCall],
    cluster: ClusterOptions,
    load: float | None = None,
) -> ScenarioDraft:
    """Estimate everything that a scenario needs in addition to the stack file.

    `load` is the total rate in req/s, or None to assume it.
    """
    draft = _draft_nodes(stack, cluster)
    draft.replica_sets = translator.translate_replica_sets()
    rename_clashing_node_groups(draft, stack, translator.names.values())
    unschedulable = list_unschedulable_services(stack)
    _assume_external_subnets(draft, stack)
    tree = build_call_tree(stack, graph, unschedulable)
    _add_services(draft, stack, translator, tree)
    _add_external_services(draft, stack, translator)
    _add_job_queues(draft, stack, translator, graph)
    for name in unschedulable:
        if "global" not in stack.services[name].mode:
            draft.services[translator.names[name]]["replicas"] = 0
        draft.header_comment_sentences.append(
            f"{name} has 0 replicas here, because no node meets its constraints"
        )
    models = any(infer_service_role(stack.services[name]) == "model" for name in tree.calls)
    _add_workloads(draft, stack, translator, tree, load, DEFAULT_LLM_RPS if models else DEFAULT_RPS)
    _fit_load_to_limits(draft, stack, translator, is_rate_assumed=load is None)
    if models:
        for settings in draft.load.values():
            settings["timeout"] = DEFAULT_LLM_CLIENT_TIMEOUT
            # A connection is busy for much longer.
            settings["connection"]["reuse_interval"] = DEFAULT_LLM_CLIENT_TIMEOUT
    _apply_replica_sets_to_draft(draft)
    _add_header_remarks(draft, stack, tree)
    return draft


def _draft_nodes(stack: Stack, cluster: ClusterOptions) -> ScenarioDraft:
    """Return a draft that has only nodes: the given groups, or else assumed ones."""
    if cluster.groups:
        return build_given_nodes(stack, cluster)
    draft = estimate_cluster_nodes(stack, cluster.size, cluster.managers)
    if cluster.size and cluster.managers is None and cluster.size[0] > 1:
        group = next(name for name, each in draft.nodes.items() if each.get("role") == "manager")
        draft.record_assumption(f"nodes.{group}.role", "manager", "roles are not in the stack file")
    if cluster.zones:
        spread_over_zones(draft, stack, cluster.zones)
    return draft


def _assume_external_subnets(draft: ScenarioDraft, stack: Stack) -> None:
    """Give a subnet to each external network that cannot work with Docker's default one."""
    nodes = sum(each["count"] for each in draft.nodes.values())
    for index, name in enumerate(stack.resources_by_section["networks"]):
        if not stack.is_external("networks", name) or stack.is_node_local(name):
            continue
        services = [each for each in stack.services.values() if name in each.networks]
        tasks = sum(nodes if "global" in each.mode else each.task_count for each in services)
        if tasks + len(services) + min(nodes, tasks) >= DEFAULT_SUBNET_ADDRESSES:
            subnet = f"10.{128 + index % 128}.0.0/16"
            network = name_network(stack, name)
            draft.networks[network] = {"subnet": subnet}
            reason = "the network is external, and its tasks do not fit into the default /24"
            draft.record_assumption(("networks", network, "subnet"), subnet, reason)


def _apply_replica_sets_to_draft(draft: ScenarioDraft) -> None:
    """Adapt a draft scenario to its replica sets (database services with one elected primary).

    The estimates for the first member, such as its CPU time, are copied to the other members.
    """
    for settings in draft.replica_sets.values():
        first, *others = settings["members"]
        facts = identify_program("", software=settings["software"]).facts
        if remark := facts.get("cluster_remark"):
            draft.header_comment_sentences.append(remark)
        estimates = [each for each in draft.assumptions if each.path[:2] == ("services", first)]
        for name in others:
            for each in estimates:
                key = str(each.path[2])
                draft.services[name][key] = draft.services[first][key]
                draft.assumptions.append(each._replace(path=("services", name, *each.path[2:])))


def _add_services(
    draft: ScenarioDraft, stack: Stack, translator: StackTranslator, tree: CallTree
) -> None:
    """Add the services of a stack to a draft scenario.

    Each service that receives requests gets an estimated CPU time and its calls to other services.
    """
    names = translator.names
    routes = list_split_targets(stack, tree)
    stores = {name for name, each in stack.services.items() if identify_service(each).is_stateful}
    incoming = group_by_key((call.to, call) for calls in tree.calls.values() for call in calls)
    for own_name, service in stack.services.items():
        name = names[own_name]
        settings = draft.services.setdefault(name, {})
        if own_name in tree.calls:
            basis = _find_typical_cpu_and_memory(stack, incoming.get(own_name, ()), own_name)
            _set_assumed_cpu_and_memory(draft, name, service, basis)
            callees = [call.to for call in tree.calls[own_name] if not call.shared_name]
            upstreams = plan_upstreams(get_proxy(stack, own_name), callees, names, routes)
            draft.upstreams[name] = upstreams
            pooled = {member for each in upstreams.values() for member in each.members[1:]}
            calls = [
                replace(
                    call,
                    source=name,
                    to=names[call.to],
                    shared_name=call.shared_name and name_alias(call.shared_name),
                    hosts=tuple(names[host] for host in call.hosts),
                    count=_get_call_cost(stack, call).get("count", 1),
                )
                for call in tree.calls[own_name]
                if names[call.to] not in pooled
            ]
            if calls[1:] and own_name in routes:
                targets = [call.to for call in calls]
                settings["routes"] = _build_equal_share_proxy_routes(draft, own_name, targets)
                _add_grpc_clients_to_routes(draft, settings["routes"], calls)
            else:
                draft.calls[name] = calls
                if infer_service_role(service) != "proxy" or calls[1:]:
                    apps = {names[x] for x in callees if x not in stores}
                    draft.guessed_calls += (call for call in calls if call.to in apps)
                if infer_service_role(service) == "app":
                    roles = {names[x]: infer_service_role(stack.services[x]) for x in callees}
                    draft.store_calls += (
                        (x, roles[x.to]) for x in calls if roles.get(x.to) in ("database", "cache")
                    )
        _adapt_constraints(draft, name, service)
        if service.mode.endswith("-job"):
            settings["image"] = {"job_duration": "30s"}
            path = f"services.{name}.image.job_duration"
            draft.record_assumption(path, "30s", "run time of one task of this job", ("1s", "1h"))


def _add_external_services(draft: ScenarioDraft, stack: Stack, translator: StackTranslator) -> None:
    """Add the calls that leave the swarm, for the services that receive requests."""
    names: dict[tuple[str, str], str] = {}
    for service in stack.services.values():
        if (calls := draft.calls.get(translator.names[service.name])) is None:
            continue
        for kind, host, key, node in find_external_addresses(stack, service):
            facts = get_external_kinds()[kind]
            if (kind, host) not in names:
                taken = {
                    *draft.services,
                    *draft.external,
                    *draft.replica_sets,
                    *list_dns_names(stack),
                }
                name = choose_free_name(f"external-{kind}", taken)
                names[kind, host] = name
                draft.external[name] = {each: facts[each] for each in ("rtt", "response_time")}
                reason = f"{key} of {service.name} points outside the swarm; rtt is assumed too"
                path = f"external.{name}.response_time"
                draft.record_assumption(path, facts["response_time"], reason)
            cost = identify_service(service).facts["cost"].get("calls", {}).get(kind, {})
            evidence = key, node.file, node.line, CONFIDENCE_ASSUMED
            call = StackCall(
                translator.names[service.name], names[kind, host], *evidence, "request"
            )
            calls.append(replace(call, count=cost.get("count", 1), share=facts["share"]))
            if kind == "cache":
                draft.store_calls.append((calls[-1], kind))


def _add_job_queues(
    draft: ScenarioDraft, stack: Stack, translator: StackTranslator, graph: Sequence[StackCall]
) -> None:
    """Add a message queue to a draft for each worker with a known job library, such as Celery.

    The queue's broker is a RabbitMQ or Redis service that the worker calls. No service publishes to
    the queue, because a stack file shows neither the rate nor the duration of jobs.
    """
    for name, service in stack.services.items():
        brokers = [
            call
            for call in graph
            if call.source == name
            and identify_service(stack.services[call.to]).name in ("rabbitmq", "redis")
            and stack.services[call.to].has_tasks
            and stack.list_shared_networks(name, call.to)
        ]
        if brokers and "queue.ack" in identify_service(service).facts:
            # Redis is often only the result backend or a cache.
            call = max(brokers, key=lambda c: ("broker" in c.evidence.lower(), c.kind == "queue"))
            queue = choose_free_name(f"{translator.names[name][:54]}-jobs", draft.queues)
            draft.queues[queue] = {"at": translator.names[call.to]}
            draft.services[translator.names[name]]["consume"] = queue
            draft.header_comment_sentences.append(
                f"{name} is assumed to be fully busy when it dies. Its jobs are simulated if "
                f"another service has {{publish: {queue}}} in its calls"
            )


def _get_call_cost(stack: Stack, call: StackCall) -> dict[str, Any]:
    """Look up how often a known program typically calls a backend, and the CPU time of a call.

    The values come from the calling program's file in `data/software` and depend on the backend's
    role, such as "database". The result is empty if the file has none for that role.
    """
    costs = identify_service(stack.services[call.source]).facts["cost"].get("calls", {})
    return dict(costs.get(infer_service_role(stack.services[call.to]), {}))


def _find_typical_cpu_and_memory(
    stack: Stack, incoming: Sequence[StackCall], name: str
) -> tuple[dict[str, Any], str]:
    """Return the typical CPU time and memory of the service `name`, from `data/software`.

    The second item is a phrase for comments that says what the figures were taken from.
    """
    program = identify_service(stack.services[name])
    for call in incoming:
        cost = _get_call_cost(stack, call)
        if cost and program.is_stateful:
            return cost, f"call from {identify_service(stack.services[call.source]).cost_basis}"
    return program.facts["cost"], f"request of {program.cost_basis}"


def _set_assumed_cpu_and_memory(
    draft: ScenarioDraft, name: str, service: StackService, basis: tuple[dict[str, Any], str]
) -> None:
    """Set a service's assumed CPU time and memory use in a draft scenario.

    `basis` is the result of `_find_typical_cpu_and_memory`. The memory is set only if it is known
    and fits within the service's memory limit.
    """
    cost, subject = basis
    low, value, high = cost["cpu"]
    draft.set_cpu_time(
        name, {"exponential": {"mean": value}}, f"CPU time per {subject}", (low, high)
    )
    if memory := cost.get("memory"):
        limit = service.get_text_at_path("deploy", "resources", "limits", "memory")
        if limit.isdecimal() and 0 < int(limit) < parse_memory(memory):
            draft.header_comment_sentences.append(
                f"The memory limit of {name} is below the {memory} measured for its program"
            )
        else:
            draft.services[name]["memory"] = memory
            draft.record_assumption(f"services.{name}.memory", memory, "measured for this program")


def _adapt_constraints(draft: ScenarioDraft, name: str, service: StackService) -> None:
    """Remove a service's CPU architecture and OS constraints that the simulated nodes cannot meet.

    Otherwise, the service could not be scheduled. A constraint on a node ID is replaced by one on
    an assumed hostname. `name` is its name in the draft scenario.
    """
    rules = [
        rule[:3] for rule in parse_constraints(service) if rule[0] not in ("node.id", "node.ip")
    ]
    kept = [
        f"{key} {operator} {value}"
        for key, operator, value in rules
        if key not in _ASSUMED_NODE_PLATFORM
        or value == "amd64"
        or (value.casefold() == _ASSUMED_NODE_PLATFORM[key]) == (operator == "==")
    ]
    if len(kept) < len(rules) or any(NODE_ID_HOSTNAME_PREFIX in rule for rule in kept):
        draft.services[name]["placement"] = {"constraints": kept}
    if len(kept) < len(rules):
        draft.header_comment_sentences.append(
            f"The nodes are assumed to have the platform that {name} requires"
        )


def _get_open_file_limit(service: StackService) -> int:
    """Return how many files a task of a service can open on the default Docker Engine version."""
    default = get_engine_behavior_value("open_files", get_default_release())
    return read_open_file_limit(service) or int(
        identify_service(service).facts.get("open_files", default)
    )


def _fit_load_to_limits(
    draft: ScenarioDraft, stack: Stack, translator: StackTranslator, *, is_rate_assumed: bool
) -> None:
    """Reduce the workloads of a draft scenario so that they do not overload its services.

    Each workload's connection pool is capped at its share of the target's limits on connections and
    open files. If the request rates are estimates (`is_rate_assumed`), they are also lowered until
    the services have enough CPUs and workers.
    """
    cores = max(apply_machine_defaults(each)["cores"] for each in draft.nodes.values())
    for service in stack.services.values():
        name = translator.names[service.name]
        tasks = service.task_count or 1
        options = read_service_options(service).values
        settings = identify_service(service).compute_settings(options, cores)
        cpus = min(service.get_cpus("limits") or cores, settings.get("work.threads", cores))
        draft.capacities[name] = ServiceCapacity(
            tasks * cpus, tasks * settings.get("work.workers", math.inf)
        )
        workloads = [w for w in draft.load.values() if Target.parse_url(w["to"]).name == name]
        # Half of the file descriptors are left for the service's own calls and files. The limits
        # are those of one task, so that a change in replicas does not change the clients.
        limit = min(settings.get("work.connections", math.inf), _get_open_file_limit(service) // 2)
        for workload in workloads:
            share = max(1, limit // len(workloads))
            if share < ConnectionPolicy.defaults().max_pool:
                workload["connection"]["max_pool"] = share
    if is_rate_assumed and draft.load:
        rate = sum(parse_events_per_second(each["rate"]) for each in draft.load.values())
        draft.scale_load(find_sustainable_rate(draft, draft.capacities, cores, rate) / rate)


def _add_workloads(
    draft: ScenarioDraft,
    stack: Stack,
    translator: StackTranslator,
    tree: CallTree,
    load: float | None,
    default_rps: float,
) -> None:
    """Add workloads to a draft scenario for the services at which requests enter the stack.

    `load` is the total request rate in req/s. If it is None, `default_rps` is assumed.
    """
    if not tree.entry_points:
        return
    outer = [entry_point for entry_point in tree.entry_points if entry_point.port is None]
    entry_points = [
        each for each in tree.entry_points if each.port and _keeps_its_port(stack, translator, each)
    ]
    rate = (load or default_rps) / (len(entry_points) + len(outer) or 1)
    targets = [(translator.names[each.service], each, 1) for each in entry_points]
    if outer:
        used = {port.published for each in stack.services.values() for port in each.ports}
        first = outer[0]
        free = next(n for n in range(80, 65536) if n not in used)
        _add_external_proxy_service(draft, stack, translator, outer, free)
        evidence = f"{first.service}: {first.evidence}"
        proxy = StackEntryPoint(EXTERNAL_PROXY_SERVICE_NAME, free, first.line, evidence)
        targets.insert(0, (proxy.service, proxy, len(outer)))
    for target, entry_point, services in targets:
        name = "users" if len(targets) == 1 else choose_free_name(f"users-of-{target}", draft.load)
        draft.load[name] = build_workload(f"{target}:{entry_point.port}", rate * services)
        if not load:
            reason = f"the load is not in the stack file; {entry_point.evidence}"
            draft.record_assumption(f"load.{name}.rate", draft.load[name]["rate"], reason)


def _keeps_its_port(stack: Stack, translator: StackTranslator, entry: StackEntryPoint) -> bool:
    """Return False if Docker refuses the port of an entry point, because another service has it."""
    ports = (each for each in stack.services[entry.service].ports if each.published == entry.port)
    owner = translator.publishing_service_by_port.get((entry.port or 0, "tcp"), entry.service)
    return owner == entry.service or all(each.mode == "host" for each in ports)


def describe_equal_split(proxy: str) -> str:
    """Return the remark that the shares of a proxy's routes are not known."""
    return (
        f'{proxy} is assumed to split its requests equally. Set "share" on a route to change that'
    )


def _build_equal_share_proxy_routes(
    draft: ScenarioDraft, proxy: str, targets: Sequence[str]
) -> dict[str, object]:
    """Return routes that split a proxy's requests equally between its backends."""
    draft.header_comment_sentences.append(describe_equal_split(proxy))
    return {f"/{target}": {"calls": [{"to": draft.get_target_name(target)}]} for target in targets}


def _add_grpc_clients_to_routes(
    draft: ScenarioDraft, routes: dict[str, Any], calls: Sequence[StackCall]
) -> None:
    for call in calls:
        if call.grpc_sign:
            routes[f"/{call.to}"]["calls"] = [{"to": draft.format_target(call), **call.settings}]
            draft.routed_calls.append(call)


def build_workload(target: str, rps: float) -> dict[str, Any]:
    """Return the settings of users outside the swarm, with the assumed kind of client."""
    return {
        "from": "outside",
        "to": target,
        "rate": format_events_per_second(rps),
        "connection": dict(DEFAULT_CLIENT),
        "timeout": DEFAULT_CLIENT_TIMEOUT,
    }


def _add_external_proxy_service(
    draft: ScenarioDraft,
    stack: Stack,
    translator: StackTranslator,
    entry_points: Sequence[StackEntryPoint],
    port: int,
) -> None:
    """Add a service that stands in for a reverse proxy that is deployed in another stack.

    The proxy forwards external requests to the entry points of the imported stack.
    """
    name = EXTERNAL_PROXY_SERVICE_NAME
    backends = [each.service for each in entry_points]
    networks: list[str] = []
    for backend in backends:
        own = [each for each in stack.services[backend].networks if not stack.is_node_local(each)]
        if set(networks).isdisjoint(name_network(stack, each) for each in own):
            shared = next((each for each in own if stack.is_external("networks", each)), own[0])
            networks.append(name_network(stack, shared))
    settings = draft.services[name] = {
        "mode": "global",  # With fewer tasks, its own outage would pass for the stack's.
        "networks": networks,
        "ports": [f"{port}:80"],
        "ulimits": {"nofile": EXTERNAL_PROXY_OPEN_FILES},
    }
    low, value, high = identify_program("", software="proxy").facts["cost"]["cpu"]
    reason = "CPU time per request of a proxy"
    draft.set_cpu_time(name, {"exponential": {"mean": value}}, reason, (low, high))
    targets = [translator.names[each] for each in backends]
    if targets[1:]:
        settings["routes"] = _build_equal_share_proxy_routes(draft, name, targets)
    else:
        (first,) = entry_points
        evidence = first.evidence, stack.services[first.service].location[0], first.line
        draft.calls[name] = [StackCall(name, targets[0], *evidence, CONFIDENCE_INFERRED, "request")]
    upstreams = plan_upstreams(get_proxy(stack, OUTER_TRAEFIK), backends, translator.names, {})
    draft.upstreams[name] = upstreams
    kinds = ["traefik", "proxy"] if upstreams else ["proxy", "traefik"]
    settings["software"] = kinds[0]
    draft.choices["services", name, "software"] = [*kinds]


def _add_header_remarks(draft: ScenarioDraft, stack: Stack, tree: CallTree) -> None:
    for call in tree.cyclic_calls:
        draft.header_comment_sentences.append(
            f"The call from {call.source} to {call.to} "
            f"({format_location(call.file, call.line)}) is omitted, "
            "because it forms a cycle"
        )
    replicated = {
        name
        for each in draft.replica_sets.values()
        for name in (*each["members"], *each.get("voters", ()))
    }
    idle = [
        name
        for name, service in stack.services.items()
        if name not in tree.calls and name not in replicated and service.task_count
    ]
    if idle and tree.entry_points:
        draft.header_comment_sentences.append(
            f"No request reaches {join_with_conjunction(idle, 'or', 8)}, so no CPU time "
            "is simulated there"
        )
