"""Infers which services of a stack call each other, and records the line that shows it.

Explicit evidence comes first: the upstreams of proxies, and addresses in variables, commands and
mounted files. Indirect evidence follows: `depends_on` on a data store, a proxy in front of
services that have no other caller, and exporters next to Prometheus.

Each call is made once for each request, unless the application was measured. A call that would form
a cycle is omitted and reported. A data store without a client is called by the only backend that
can reach it.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from typing import Any, Literal

from netsim.core.grouping import group_by_key
from netsim.importers.stack.addresses import find_hosts_and_ports_in_setting
from netsim.importers.stack.conventions import (
    get_external_kinds,
    get_pattern,
    get_store_products,
    is_for_operators,
    is_named_like,
    is_one_shot,
    is_singleton,
)
from netsim.importers.stack.env_templates import iter_template_variables
from netsim.importers.stack.host_names import (
    HostResolver,
    count_shared_prefix,
)
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import (
    identify_service,
    infer_service_role,
    read_service_options,
)
from netsim.importers.stack.proxies import OUTER_TRAEFIK, get_proxy, list_proxies
from netsim.importers.stack.replica_sets import (
    StackReplicaSet,
    list_replica_sets,
    read_driver_options,
)
from netsim.importers.stack.service import StackService
from netsim.importers.stack.settings import iter_addresses, list_unused_variables
from netsim.importers.stack.storage import is_cluster_member
from netsim.scenario.findings import SourceLocation
from netsim.scenario.programs import DATA_STORE_ROLES, MONITORING_ROLES
from netsim.scenario.yaml_tree import YamlNode

CONFIDENCE_EXPLICIT, CONFIDENCE_INFERRED, CONFIDENCE_ASSUMED = "explicit", "inferred", "assumed"
#: No request waits for a call to a service with one of these roles.
_TELEMETRY_ROLES = ("tracing", "exporter", "shipper", "agent", "docker", "metrics")
#: How certain it is that a call uses gRPC.
GrpcSign = Literal["clear", "likely", "possible"]
_LOOPBACK_PATTERN = re.compile(
    r"([\w+:]+://([^/@]*@)?|(?i:host|server|data source)=)?(localhost|127\.0\.0\.1)([:/;, ]|$)"
)


@dataclass(frozen=True, slots=True)
class StackCall:
    """A call from one service of a stack to another.

    Attributes:
        source: The calling service.
        to: The called service.
        evidence: The text in the file that shows the call.
        file: The file that contains the evidence.
        line: The line of the evidence.
        confidence: `CONFIDENCE_EXPLICIT`, `CONFIDENCE_INFERRED` or `CONFIDENCE_ASSUMED`.
        kind: "request", "queue", or "background" for calls that no user request waits for.
        start_need: What the callee is, if the caller asks it only when it starts: "config_server"
            or "registry".
        count: How many times each request makes the call.
        client: The client preset with which the call is simulated, if one is known.
        client_options: The options of that preset which the caller's connection URI sets.
        shared_name: The name that the caller uses, if several services have it on its networks.
        connection: The call's `connection` settings, if the import assumes them.
        share: The fraction of the requests that make the call.
        hosts: The members of a replica set that the caller lists, if it finds no others.
        is_tasks: Whether the caller asks for the addresses of all tasks, as `tasks.NAME`.
        grpc_sign: What shows that it uses gRPC, if anything does.
        grpc_client: The client preset that it then has.
    """

    source: str
    to: str
    evidence: str
    file: str
    line: int
    confidence: str
    kind: str
    count: int = 1
    client: str | None = None
    client_options: dict[str, object] | None = None
    shared_name: str | None = None
    connection: dict[str, int] | None = None
    share: float = 1
    hosts: tuple[str, ...] = ()
    start_need: str | None = None
    is_tasks: bool = False
    grpc_sign: GrpcSign | None = None
    grpc_client: str | None = None

    @property
    def has_driver(self) -> bool:
        """Whether its client is the driver of a replica set, which chooses the member."""
        return bool(self.client) and self.grpc_sign is None

    @property
    def settings(self) -> dict[str, Any]:
        """Its keys in a scenario, apart from `to` and those with their default."""
        settings = {
            "connection": self.connection,
            "share": self.share < 1 and f"{self.share:.0%}",
            "count": self.count > 1 and self.count,
            "client": self.client,
            "hosts": self.hosts,
            "client_options": self.client_options,
        }
        return {key: value for key, value in settings.items() if value}


@dataclass(slots=True)
class CallCollector:
    """Collects the calls between a stack's services as they are found in the stack file.

    Only the first call that is found for each pair of caller and callee is kept.
    """

    stack: Stack
    roles: dict[str, str]
    calls: dict[tuple[str, str], StackCall] = field(default_factory=dict)
    callers: dict[str, list[str]] = field(default_factory=lambda: defaultdict(list))
    callees: dict[str, list[str]] = field(default_factory=lambda: defaultdict(list))

    def add(
        self,
        source: str,
        to: str,
        node: SourceLocation,
        evidence: str,
        confidence: str = CONFIDENCE_INFERRED,
        shared_name: str | None = None,
    ) -> None:
        """Record that the service `source` calls the service `to`.

        `evidence` is the text that shows the call, and `node` is the position of that text.
        It must hold no secret. Duplicate calls and calls from a service to itself are ignored.
        """
        if source == to or (source, to) in self.calls:
            return
        self.callers[to].append(source)
        self.callees[source].append(to)
        file, line = node if isinstance(node, tuple) else node.location
        shown = re.sub(r"(://[^:/@\s]*:)[^@\s]*@", r"\1***@", " ".join(evidence.split()))
        need = self._classify_start_need(source, to, evidence)
        kind = "background" if need else self._classify_call(source, to)
        call = StackCall(source, to, shown[:160], file, line, confidence, kind)
        self.calls[source, to] = replace(call, shared_name=shared_name, start_need=need)

    def _classify_start_need(self, source: str, to: str, evidence: str) -> str | None:
        """Return the kind of a callee that has the caller's settings or its peers' addresses."""
        if self.roles[source] not in ("app", "worker", "proxy"):
            return None
        variable = evidence.partition(": ")[0] if ": " in evidence else ""
        for kind in ("config_server", "registry"):
            is_named = is_named_like(kind, self.stack.services[to])
            if is_named or get_pattern(f"{kind}_variable").search(variable):
                return kind
        return None

    def _classify_call(self, source: str, to: str) -> str:
        caller, callee = self.stack.services[source], self.stack.services[to]
        if identify_service(caller).is_stateful and (
            is_named_like("coordinator", callee) or self._are_peers(caller, callee)
        ):
            return "background"
        if self.roles[to] == "queue":
            return "queue"
        is_watching = self.roles[source] in set(MONITORING_ROLES) - {"dashboard", "tool"}
        return "background" if is_watching or self.roles[to] in _TELEMETRY_ROLES else "request"

    def _are_peers(self, *stores: StackService) -> bool:
        """Return whether stores belong to one cluster, whose members name each other to join it."""
        is_same_image = len({each.image for each in stores}) == 1
        return is_same_image and all(is_cluster_member(self.stack, each) for each in stores)

    def list_called_products(self, name: str) -> set[str]:
        """Return the products, such as "redis", of the services that the given one calls."""
        return {identify_service(self.stack.services[to]).product for to in self.callees[name]}

    def list_reachable(self, name: str, role: str) -> list[str]:
        """Return the other services with a role that share a network with the given one."""
        others = (other for other, own in self.roles.items() if own == role and other != name)
        return [other for other in others if self.stack.list_shared_networks(other, name)]


def infer_calls(stack: Stack) -> list[StackCall]:
    """Return all calls between the services of a stack, in file order."""
    graph = CallCollector(
        stack, {name: infer_service_role(service) for name, service in stack.services.items()}
    )
    _add_upstream_calls(graph)
    _add_explicit_calls(graph)
    _add_calls_from_env_templates(graph)
    _add_inferred_calls(graph)
    _add_calls_to_unused_data_stores(graph)
    order = {name: k for k, name in enumerate(stack.services)}
    astray = {
        (name, role)
        for name, each in stack.services.items()
        for _, _, role in list_loopback_stores(stack, each)
    }
    # The order of a start, for example, is no evidence of a call that the settings send elsewhere.
    kept = (
        call
        for call in graph.calls.values()
        if call.confidence == CONFIDENCE_EXPLICIT
        or (call.source, graph.roles[call.to]) not in astray
    )
    calls = sorted(kept, key=lambda call: (order[call.source], call.line))
    for replica_set in list_replica_sets(stack):
        calls = _merge_calls_to_replica_set(stack, calls, replica_set)
    return calls


def list_loopback_stores(stack: Stack, service: StackService) -> list[tuple[str, YamlNode, str]]:
    """Return the variable, node and role of each store of a stack that is sought at localhost."""
    is_gateway = identify_service(service).product == "gateway"
    is_client = is_gateway or infer_service_role(service) in ("app", "worker")
    if not is_client or service.process.others:
        return []
    if any(stack.get_external_name("networks", each) == "host" for each in service.networks):
        return []
    resolver = HostResolver(stack)
    named = {
        x
        for each in iter_addresses(service)
        for x in resolver.list_services(service.name, each.host)
    }
    found = []
    for key, node in service.get_mapping_at_path("environment").items():
        # A default in the file yields to the value that the deployment supplies.
        if "$" in node.text or not _LOOPBACK_PATTERN.match(str(node.value)):
            continue
        stores = list_stores_for_setting(stack, key, str(node.value))
        if stores and named.isdisjoint(stores) and key not in list_unused_variables(service):
            found.append((key, node, infer_service_role(stack.services[stores[0]])))
    return found


def list_stores_for_setting(stack: Stack, key: str, value: str) -> list[str]:
    """Return the data stores of a stack that a setting can be meant for, by its name and scheme.

    MEMCACHED_HOST is not meant for Redis, but CACHE_HOST can be.
    """
    clues = f"{key} {value.partition('://')[0] if '://' in value else ''}".lower()
    kinds = get_external_kinds().items()
    roles = [role for role, kind in kinds if re.search(kind["pattern"], clues)]
    products = [each for each in get_store_products() if re.search(each["pattern"], clues)]
    return [
        name
        for name, service in stack.services.items()
        if infer_service_role(service) in set(roles[:1]) & set(DATA_STORE_ROLES)
        if not products or any(re.search(x["pattern"], service.base_image) for x in products)
    ]


def _merge_calls_to_replica_set(
    stack: Stack, calls: list[StackCall], replica_set: StackReplicaSet
) -> list[StackCall]:
    """Give each client of a replica set one call, to the member that starts as the primary.

    A client lists several members or Sentinels, but a request goes to one of them. The traffic
    within the set, and that of monitoring tools, is not part of any request.
    """
    own = (*replica_set.members, *replica_set.helpers)
    driver = replica_set.program.facts.get("driver")
    merged: dict[tuple[str, str], StackCall] = {}
    listed = group_by_key(
        (call.source, call.to)
        for call in calls
        if call.to in replica_set.members and call.confidence == CONFIDENCE_EXPLICIT
    )
    hides_members = replica_set.program.facts.get("hides_members")
    for call in calls:
        if call.source in own and call.to in (*own, *replica_set.voters):
            call = replace(call, kind="background")
        elif call.to in own and call.kind != "background":
            hosts = tuple(listed.get(call.source, ()))
            is_own_list = not (call.shared_name or call.source in list_proxies(stack))
            if hides_members and is_own_list and hosts != replica_set.members:
                call = replace(call, hosts=hosts)
            call = replace(call, to=replica_set.members[0], client=driver, shared_name=None)
            if driver:
                options = read_driver_options(stack.services[call.source], driver, own)
                call = replace(call, client_options=options)
        merged.setdefault((call.source, call.to), call)
    return list(merged.values())


def _add_explicit_calls(graph: CallCollector) -> None:
    resolver = HostResolver(graph.stack)
    for name, service in graph.stack.services.items():
        if get_proxy(graph.stack, name).is_complete:
            continue
        for key, _, node, host, port, port_key in iter_addresses(service):
            if targets := resolver.list_services(name, host):
                evidence = _format_address(key, host, None if port_key else port)
                shared = host.lower().rstrip(".") if targets[1:] else None
                graph.add(name, targets[0], node, evidence, CONFIDENCE_EXPLICIT, shared)


def _format_address(key: str, host: str, port: int | None) -> str:
    """Format the evidence for a call without the rest of its setting, which can hold secrets."""
    address = f"{host}:{port}" if port else host
    return f"{key}: {address}" if re.fullmatch(r"[\w.-]+", key) else address


def _add_calls_from_env_templates(graph: CallCollector) -> None:
    """Add the calls of applications and workers that a file such as `.env.example` shows."""
    stack = graph.stack
    resolver = HostResolver(stack)
    for name, service in stack.services.items():
        if graph.roles[name] not in ("app", "worker") or is_for_operators(service):
            continue
        is_unconfigured = not graph.callees[name]
        for key, node in iter_template_variables(stack, service, is_unconfigured=is_unconfigured):
            for host, _ in find_hosts_and_ports_in_setting(str(node.value), key):
                to = resolver.find_service(name, host)
                if to is None:
                    continue
                is_backend = graph.roles[to] != "proxy" and (to, name) not in graph.calls
                if is_backend and stack.list_shared_networks(name, to):
                    graph.add(name, to, node, f"{key}: {to}")


def _add_calls_to_unused_data_stores(graph: CallCollector) -> None:
    """Add a call to each data store without a client, if only one application can reach it."""
    stack = graph.stack
    lasting = {
        n: each for n, each in stack.services.items() if each.has_tasks and not is_one_shot(each)
    }
    for store, service in lasting.items():
        clients = [n for n in graph.callers[store] if graph.roles[n] not in ("tool", "exporter")]
        is_unused = lasting.keys().isdisjoint(clients) and not graph.callees[store]
        if graph.roles[store] not in ("database", "cache", "search") or not is_unused:
            continue
        if read_service_options(service).values.get("primary", store) != store:
            continue  # A replica has a purpose without any client.
        apps = [
            name
            for name, each in lasting.items()
            if graph.roles[name] == "app"
            and not (is_for_operators(each) or is_singleton(each))
            and stack.origins.get(name) is stack.origins.get(store)
            and stack.list_shared_networks(name, store)
        ]
        apps = [name for name in apps if not is_named_like("frontend", lasting[name])] or apps
        product = identify_service(service).product
        if len(apps) == 1 and product not in graph.list_called_products(apps[0]):
            evidence = f"{apps[0]} is the only backend that can reach {store}"
            graph.add(apps[0], store, service.location, evidence)


def _add_upstream_calls(graph: CallCollector) -> None:
    """Add a call from each proxy to each server in its configuration."""
    resolver = HostResolver(graph.stack)
    for name, proxy in list_proxies(graph.stack).items():
        if name == OUTER_TRAEFIK:
            continue
        for call in proxy.calls:
            for to, (host, port, directive) in call.servers.items():
                evidence = _format_address(directive.name, host, port)
                evidence = f"a Traefik label of {to}" if directive.label else evidence
                is_shared = not directive.label and resolver.list_services(name, host)[1:]
                shared = host if is_shared else None
                graph.add(name, to, directive.location, evidence, CONFIDENCE_EXPLICIT, shared)


def _add_inferred_calls(graph: CallCollector) -> None:
    """Add the calls that a stack file implies without an address, such as by `depends_on`."""
    for name, service in graph.stack.services.items():
        if not get_proxy(graph.stack, name).lists_backends:
            _add_dependency_calls(graph, name, service)
    stores = group_by_key(
        (identify_service(each).product, name)
        for name, each in graph.stack.services.items()
        if graph.roles[name] in DATA_STORE_ROLES and each.task_count
    )
    for name, service in graph.stack.services.items():
        _add_calls_from_variable_names(graph, service, stores)
        _add_calls_typical_for_image(graph, service)
        if graph.roles[name] == "tunnel":
            _add_tunnel_to_proxy_call(graph, name)
        if graph.roles[name] == "proxy" and not get_proxy(graph.stack, name).lists_backends:
            callee_roles = [graph.roles[to] for to in graph.callees[name]]
            if all(role in MONITORING_ROLES for role in callee_roles):
                _add_proxy_calls(graph, name)


def _add_dependency_calls(graph: CallCollector, name: str, service: StackService) -> None:
    """Add a call to each service in `depends_on` and `links` that is likely to be called."""
    nodes = [*service.get_scalars_at_path("depends_on"), *service.get_scalars_at_path("links")]
    named = ((str(node.value).partition(":")[0], node) for node in nodes)
    depends = [(target, node) for target, node in named if target in graph.stack.services]
    targets = [target for target, _ in depends]
    for target, node in depends:
        calls_all = identify_service(service).facts.get("calls_all_dependencies")
        if calls_all or _is_dependency_likely_called(graph, name, target, targets):
            graph.add(name, target, node, f"depends_on: {target}")


def _is_dependency_likely_called(
    graph: CallCollector, name: str, target: str, dependencies: Iterable[str]
) -> bool:
    """Return whether the service `name` probably sends requests to its dependency `target`.

    A service can list another in `depends_on` merely to start after it. `dependencies` holds all
    services that `name` depends on.
    """
    role = graph.roles[name]
    other = graph.roles[target]
    if (target, name) in graph.calls or role in (*DATA_STORE_ROLES, "exporter", "agent"):
        return False
    if is_one_shot(graph.stack.services[target]) and not is_named_like(
        "web", graph.stack.services[target]
    ):
        return False
    if role == "metrics":
        return other in ("exporter", "agent", "app", "worker")
    if role == "dashboard":
        return other in ("metrics", "search", "database", "app")
    if other in DATA_STORE_ROLES:
        product = identify_service(graph.stack.services[target]).product
        if product and product in graph.list_called_products(name):
            return False  # It already calls another store of the same product.
        # If another dependency calls the store, this service only waits for it.
        return role != "proxy" and not any(
            target in graph.callees[name] for name in dependencies if name != target
        )
    if role == "proxy":
        return other not in ("tunnel", "worker", *MONITORING_ROLES) or other == "dashboard"
    return role in ("tracing", "app", "worker") and (
        other == "tracing" or (other == "app" and not graph.callers[target])
    )


def _add_calls_typical_for_image(graph: CallCollector, service: StackService) -> None:
    """Add the calls that a service's well-known image normally makes to other services.

    For example, Grafana queries Prometheus. If several services could be the callee, no call is
    added. Metrics exporters are the exception: a call to each of them is added.
    """
    for role in identify_service(service).facts.get("typical_callees", ()):
        candidates = graph.list_reachable(service.name, role)
        is_called = any(graph.roles[name] == role for name in graph.callees[service.name])
        if is_called or (candidates[1:] and role != "exporter"):
            continue
        node = service.get_yaml_node_at_path("image") or service.location
        evidence = f"{service.image} normally calls it"
        for name in candidates:
            graph.add(service.name, name, node, evidence, CONFIDENCE_ASSUMED)


def _add_calls_from_variable_names(
    graph: CallCollector, service: StackService, stores_by_product: dict[str, list[str]]
) -> None:
    """Infer a service's calls to data stores from the names of its environment variables.

    For example, `KAFKA_TOPIC` implies a call to the stack's Kafka service. If several services run
    that product, the one whose name shares the longest prefix with the caller's name is chosen.
    """
    if graph.roles[service.name] not in ("app", "worker"):
        return
    used = graph.list_called_products(service.name)
    unused = list_unused_variables(service)
    for key, node in service.get_mapping_at_path("environment").items():
        if key in unused:
            continue
        product = key.lower().partition("_")[0]
        candidates = () if product in used else stores_by_product.get(product, ())
        stores = [x for x in candidates if graph.stack.list_shared_networks(x, service.name)]
        if product and stores:
            target = max(stores, key=lambda name: count_shared_prefix(name, service.name))
            graph.add(service.name, target, node, f"{key} is set")


def _add_tunnel_to_proxy_call(graph: CallCollector, tunnel: str) -> None:
    """Add a call from a tunnel such as cloudflared to the stack's proxy."""
    proxies = graph.list_reachable(tunnel, "proxy")
    if proxies and not graph.callees[tunnel]:
        service = graph.stack.services[tunnel]
        node = service.get_yaml_node_at_path("image") or service.location
        graph.add(tunnel, proxies[0], node, f"{tunnel} is a tunnel in front of a proxy")


def _add_proxy_calls(graph: CallCollector, proxy: str) -> None:
    """Add calls from a reverse proxy whose configuration is unknown to its likely backends.

    A likely backend is an application that shares a network with the proxy, publishes no port and
    has no other proxy. An API gateway has nothing else to do, so its backends may publish ports.
    """
    callers = graph.callers[proxy]
    is_behind_proxy = any(graph.roles[caller] == "proxy" for caller in callers)
    product = identify_service(graph.stack.services[proxy]).product
    is_gateway = is_behind_proxy and product == "gateway"
    for name, service in graph.stack.services.items():
        is_unpublished = graph.roles[name] in ("app", "pages", "proxy") and not service.ports
        is_api = graph.roles[name] == "app" and not is_named_like("frontend", service)
        is_behind_gateway = is_gateway and is_api and name not in callers
        has_proxy = any(graph.roles[caller] == "proxy" for caller in graph.callers[name])
        if has_proxy or not (is_unpublished or is_behind_gateway):
            continue
        may_serve_web = is_named_like("web", service) or not is_singleton(service)
        if may_serve_web and graph.stack.list_shared_networks(proxy, name) and service.task_count:
            node = graph.stack.services[proxy].location
            graph.add(proxy, name, node, f"{proxy} is the only proxy for {name}")
