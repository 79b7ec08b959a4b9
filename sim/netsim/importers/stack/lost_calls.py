"""Finds the addresses in a stack's settings at which nothing answers.

An address alone does not prove a call, because services often share one list of variables. So it
fails a run only if it is a proxy's, or the only way to a database. Any other prevents a pass.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from netsim.core.messages import message
from netsim.importers.stack.addresses import is_address_name
from netsim.importers.stack.call_graph import (
    CONFIDENCE_EXPLICIT,
    StackCall,
    list_stores_for_setting,
)
from netsim.importers.stack.conventions import get_store_products, is_named_like, is_one_shot
from netsim.importers.stack.health_cycles import get_strict_command
from netsim.importers.stack.host_names import HostResolver
from netsim.importers.stack.listeners import list_listeners
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import infer_service_role, read_config_files
from netsim.importers.stack.proxies import get_proxy, list_proxies
from netsim.importers.stack.request_path import find_auxiliary_services
from netsim.importers.stack.service import StackService
from netsim.importers.stack.settings import Address, iter_addresses
from netsim.scenario.findings import (
    FINDING_PROXY_CANNOT_START,
    Finding,
    VerdictEffect,
    make_finding,
)
from netsim.scenario.problems import find_closest_name
from netsim.scenario.programs import DATA_STORE_ROLES, MONITORING_ROLES

FINDING_UNKNOWN_HOST = "unknown-host"
#: A name without a domain, which only Docker or a search domain of the node can resolve.
_SHORT_NAME_PATTERN = re.compile(r"(?:tasks\.)?(?!localhost$|unix$)([a-z][\w-]*)")
#: gRPC takes the host after two slashes for a DNS server, and the empty rest for the name.
_EMPTY_GRPC_TARGET_PATTERN = re.compile(r"dns://[\w.-]+(?::\d+)?")
_OWN_URL_PATTERN = re.compile(r"\bhttp://(?:localhost|127\.0\.0\.1)(?::(\d{2,5}))?(?![\w:.$])")
_PORT_OPTION_PATTERN = re.compile(r"(?:--port[= ]|(?<!\S)-p |-c port=)(\d{2,5})\b")
_HTTP_PORT = 80


def find_unreachable_callees(stack: Stack, calls: Sequence[StackCall]) -> Iterator[Finding]:
    """Yield a finding for each address of a service that shares no network with the caller."""
    for call in calls:
        is_explicit = call.confidence == CONFIDENCE_EXPLICIT
        if not is_explicit or stack.list_shared_networks(call.source, call.to):
            continue
        if _may_be_for_browsers(stack, call):
            continue
        finding = _report_no_common_network(stack, call)
        is_made = call.kind != "background" and not _is_for_backend(stack, calls, call)
        effect = _rate_lost_call(stack, calls, call.source, call.to)
        yield finding.with_effect(effect if is_made else "none")


def find_lost_dependencies(stack: Stack, calls: Sequence[StackCall]) -> Iterator[Finding]:
    """Yield the data stores under `depends_on` that have no task, or no network with the caller.

    A service with a backend may only wait for the store, and one with an address may use another.
    """
    for call in calls:
        caller = stack.services[call.source]
        store = stack.services[call.to]
        if not call.evidence.startswith("depends_on") or not _needs_store(stack, calls, call):
            continue
        if not store.has_tasks:
            detail = message("scenario.no_replicas", services=[caller.name], callee=store.name)
            yield make_finding("no-replicas", (call.file, call.line), detail).with_doubt()
        elif not stack.list_shared_networks(caller.name, store.name):
            yield _report_no_common_network(stack, call).with_doubt()


def find_isolated_databases(stack: Stack, calls: Sequence[StackCall]) -> Iterator[Finding]:
    """Yield the databases that only tools can reach, even if no setting shows a call."""
    running = stack.list_services_to_check("no-common-network")
    apps = [each.name for each in running if infer_service_role(each) == "app"]
    users = [n for n, x in stack.services.items() if infer_service_role(x) not in MONITORING_ROLES]
    called = {each.to for each in calls if each.source in users}
    for store in running if apps else ():
        if infer_service_role(store) != "database" or store.ports or store.name in called:
            continue
        is_open = any(
            stack.is_external("networks", each)
            or stack.get_resource_setting("networks", each, "attachable")
            or stack.get_resource_setting("networks", each, "name")
            for each in store.networks
        )
        others = (name for name in users if name != store.name)
        if not (is_open or any(stack.list_shared_networks(store.name, x) for x in others)):
            detail = message("stack.isolated_database", services=apps, callee=store.name)
            yield make_finding("no-common-network", store.location, detail).with_doubt()


def _needs_store(stack: Stack, calls: Sequence[StackCall], call: StackCall) -> bool:
    caller = stack.services[call.source]
    if infer_service_role(stack.services[call.to]) not in DATA_STORE_ROLES:
        return False
    if infer_service_role(caller) != "app" or is_named_like("frontend", caller):
        return False
    callees = (stack.services[each.to] for each in calls if each.source == call.source)
    has_backend = any(infer_service_role(each) == "app" for each in callees)
    has_address = caller.get_yaml_node_at_path("env_file") or any(
        call.to in list_stores_for_setting(stack, key, str(node.value))
        for key, node in caller.get_mapping_at_path("environment").items()
        if is_address_name(key, str(node.value))
    )
    return caller.has_tasks and not (has_backend or has_address or is_one_shot(caller))


def _report_no_common_network(stack: Stack, call: StackCall) -> Finding:
    detail = message("stack.no_common_network", caller=call.source, callee=call.to)
    networks = list(stack.services[call.to].networks)
    fix = message("stack_fix.attach_network", service=call.source, networks=networks)
    return make_finding("no-common-network", (call.file, call.line), detail, fix)


def _rate_lost_call(
    stack: Stack, calls: Sequence[StackCall], source: str, to: str
) -> VerdictEffect:
    """Return how certain it is that requests fail because one service cannot reach another."""
    if not stack.services[to].has_tasks or to in find_auxiliary_services(stack, calls):
        return "none"
    has_other_user = any(
        each.to == to and each.source != source and each.kind != "background"
        for each in calls
        if stack.list_shared_networks(each.source, each.to)
    )
    is_database = infer_service_role(stack.services[to]) == "database"
    is_certain = source in list_proxies(stack) or (is_database and not has_other_user)
    return "fails" if is_certain else "prevents_pass"


def _is_for_backend(stack: Stack, calls: Sequence[StackCall], call: StackCall) -> bool:
    """Return whether a caller only shares a setting with its backend, which can use it."""
    caller = stack.services[call.source]
    is_frontend = is_named_like("frontend", caller) or infer_service_role(caller) == "pages"
    backends = {each.to for each in calls if each.source == call.source}
    return any(
        (each.to, each.evidence) == (call.to, call.evidence)
        and (is_frontend or each.source in backends)
        and stack.list_shared_networks(each.source, each.to)
        for each in calls
    )


def _may_be_for_browsers(stack: Stack, call: StackCall) -> bool:
    """Return whether a call is only a website's URL in a file whose meaning netsim does not know.

    The program may just pass it on, as in a redirect.
    """
    role = infer_service_role(stack.services[call.to])
    if role in (*DATA_STORE_ROLES, *MONITORING_ROLES) or call.source in list_proxies(stack):
        return False
    for path, text in read_config_files(stack.services[call.source]):
        line = "".join(text.splitlines()[call.line - 1 : call.line])
        if path == call.file and re.search(r"https?://", line):
            return True
    return False


def find_unknown_hosts(stack: Stack, calls: Sequence[StackCall]) -> Iterator[Finding]:
    """Yield a finding for each name that is meant for a service, but that Docker does not know."""
    resolver = HostResolver(stack)
    for service in stack.list_services_to_check(FINDING_UNKNOWN_HOST):
        if service.get_yaml_node_at_path("extra_hosts") or is_one_shot(service):
            continue
        if service.name in list_proxies(stack):
            yield from _find_unknown_servers(resolver, calls, service)
        elif infer_service_role(service) in ("app", "worker"):
            yield from _find_unknown_addresses(resolver, calls, service)


def _find_unknown_servers(
    resolver: HostResolver, calls: Sequence[StackCall], service: StackService
) -> Iterator[Finding]:
    """Yield the servers of a proxy that have no address. It may even exit without them."""
    stack = resolver.stack
    proxy = get_proxy(stack, service.name)
    if not proxy.is_certain:
        return
    routed = {each.to for each in calls if each.source == service.name and each.kind == "request"}
    servers = {each.host: each for each in (*proxy.unknown_servers, *proxy.start_names)}
    for host, server in servers.items():
        found = resolver.list_services(service.name, host)
        is_reachable = any(stack.list_shared_networks(service.name, each) for each in found)
        # `find_unreachable_callees` reports a service that gets requests.
        is_reported = routed.intersection(found).difference(find_auxiliary_services(stack, calls))
        if is_reachable or is_reported or not _SHORT_NAME_PATTERN.fullmatch(host):
            continue
        meant = next(iter(found), None) or _find_by_compose_name(stack, service, host)
        exits = server in proxy.start_names
        is_closed = _sees_only_own_stack(stack, service)
        if not (meant or (is_closed and (exits or not proxy.calls))):
            continue
        detail = message("stack.unknown_host", service=service.name, host=host, exits=exits)
        if found:
            networks = list(stack.services[found[0]].networks)
            fix = message("stack_fix.attach_network", service=service.name, networks=networks)
        else:
            fix = message("stack_fix.use_service_name", name=meant)
        code = FINDING_PROXY_CANNOT_START if exits else FINDING_UNKNOWN_HOST
        finding = make_finding(code, server.directive.location, detail, fix)
        is_certain = meant and is_closed and (exits or not proxy.calls)
        yield finding if is_certain else finding.with_doubt()


def _find_unknown_addresses(
    resolver: HostResolver, calls: Sequence[StackCall], service: StackService
) -> Iterator[Finding]:
    stack = resolver.stack
    addresses = [x for x in iter_addresses(service) if x.key in service.variables]
    named = {name for x in addresses for name in resolver.list_services(service.name, x.host)}
    is_closed = _sees_only_own_stack(stack, service)
    for address in {each.key: each for each in reversed(addresses)}.values():
        host = address.host.lower().rstrip(".")
        if resolver.list_services(service.name, host):
            yield from _find_empty_grpc_target(service.name, address)
            continue
        if not _SHORT_NAME_PATTERN.fullmatch(host):
            continue
        renamed = _find_by_compose_name(stack, service, host)
        meant = renamed or _guess_meant_service(stack, address)
        if meant is None or meant in (*named, service.name):
            continue
        # Another stack may have the name, but then this one's store would be of no use.
        if not (renamed or is_closed or _is_unused_store(stack, calls, meant)):
            continue
        detail = message("stack.unknown_host", service=service.name, host=host, exits=False)
        fix = message("stack_fix.use_service_name", name=meant)
        finding = make_finding(FINDING_UNKNOWN_HOST, address.node, detail, fix)
        finding = finding.with_effect(_rate_lost_call(stack, calls, service.name, meant))
        yield finding if renamed and is_closed else finding.with_doubt()


def _is_unused_store(stack: Stack, calls: Sequence[StackCall], name: str) -> bool:
    is_named = any((each.to, each.confidence) == (name, CONFIDENCE_EXPLICIT) for each in calls)
    return infer_service_role(stack.services[name]) in DATA_STORE_ROLES and not is_named


def _find_empty_grpc_target(name: str, address: Address) -> Iterator[Finding]:
    if _EMPTY_GRPC_TARGET_PATTERN.fullmatch(address.text):
        detail = message("stack.empty_grpc_target", service=name, key=address.key)
        fix = message("stack_fix.three_slashes", host=address.host)
        yield make_finding(FINDING_UNKNOWN_HOST, address.node, detail, fix)


def _sees_only_own_stack(stack: Stack, service: StackService) -> bool:
    """Return whether nothing outside the files is likely to resolve a name without a domain."""
    has_own_dns = any(service.get_yaml_node_at_path(key) for key in ("dns", "dns_search"))
    return not (has_own_dns or any(stack.is_external("networks", x) for x in service.networks))


def _find_by_compose_name(stack: Stack, caller: StackService, host: str) -> str | None:
    """Return the service that has a name only under Docker Compose, by its container or a link."""
    for node in caller.get_scalars_at_path("links"):
        name, _, alias = str(node.value).partition(":")
        if alias.lower() == host and name in stack.services:
            return name
    names = {x.get_text_at_path("container_name").lower(): n for n, x in stack.services.items()}
    return names.get(host)


def _guess_meant_service(stack: Stack, address: Address) -> str | None:
    """Return the store that a setting's name suggests, or a service with almost its host's name."""
    stores = list_stores_for_setting(stack, address.key, address.text)
    return stores[0] if stores else find_closest_name(address.host, stack.services)


def find_calls_to_closed_ports(stack: Stack, calls: Sequence[StackCall]) -> Iterator[Finding]:
    """Yield the calls to a service's published port, or to a port that its store does not open."""
    resolver = HostResolver(stack)
    for call in calls:
        if call.confidence != CONFIDENCE_EXPLICIT or call.kind == "background":
            continue
        caller = stack.services[call.source]
        callee = stack.services[call.to]
        ports = get_proxy(stack, call.source).ports_by_service.get(call.to) or [
            each.port
            for each in iter_addresses(caller)
            if call.to in resolver.list_services(call.source, each.host)
        ]
        if not (ports and caller.has_tasks) or list_listeners(stack, callee):
            continue  # `find_closed_ports` reports a server whose ports are known.
        checked = re.findall(r"\d+", " ".join(callee.health_test))
        ports = [None if str(port) in checked else port for port in ports]
        open_ports = [_find_port_instead_of(stack, callee, x) if x else None for x in ports]
        if not all(open_ports) or not stack.list_shared_networks(call.source, call.to):
            continue
        port = str(open_ports[0])
        target = str(ports[0])
        detail = message(
            "stack.closed_port", caller=call.source, callee=call.to, port=port, target=target
        )
        fix = message("stack_fix.match_ports", port=port, target=target)
        finding = make_finding("wrong-port", (call.file, call.line), detail, fix)
        finding = finding.with_effect(_rate_lost_call(stack, calls, call.source, call.to))
        is_certain = finding.verdict_effect == "fails" and _find_store_port(callee)
        yield finding if is_certain else finding.with_doubt()


def find_checks_of_closed_ports(stack: Stack) -> Iterator[Finding]:
    """Yield the health checks that ask their own container at a port on which nothing listens."""
    for name, service in stack.services.items():
        match = _OWN_URL_PATTERN.search(get_strict_command(service))
        if not (match and service.healthcheck):
            continue
        target = int(match[1] or _HTTP_PORT)
        if port := _find_port_instead_of(stack, service, target):
            ports = {"port": str(port), "target": str(target)}
            detail = message("stack.closed_check_port", service=name, **ports)
            fix = message("stack_fix.match_ports", **ports)
            # The application's code may open a further port.
            yield make_finding("wrong-port", service.healthcheck, detail, fix).with_doubt()


def _find_port_instead_of(stack: Stack, service: StackService, port: int) -> int | None:
    """Return the port on which a service listens, if its files show that `port` is another one."""
    known = [each.port for each in list_listeners(stack, service)]
    if port in known or any(each.target == port for each in service.ports):
        return None
    known += [_find_store_port(service)]
    known += [each.target for each in service.ports if each.published == port]
    own = next(filter(None, known), None) or _read_port_variable(stack, service)
    if own in (None, port):
        return None
    texts = [
        service.command_text,
        *(str(node.value) for node in service.get_scalars_at_path("expose")),
        *(" ".join(each.words) for each in service.variables.values()),
        *(text for _, text in read_config_files(service)),
    ]
    return None if re.search(rf"(?<!\d){port}(?!\d)", " ".join(texts)) else own


def _read_port_variable(stack: Stack, service: StackService) -> int | None:
    """Return an application's `PORT`, unless it comes from a list that other services share."""
    nodes = [x.get_mapping_at_path("environment").get("PORT") for x in stack.services.values()]
    own = service.get_mapping_at_path("environment").get("PORT")
    if own is None or infer_service_role(service) != "app" or not str(own.value).isdecimal():
        return None
    is_shared = sum(each.location == own.location for each in nodes if each) > 1
    return None if is_shared else int(str(own.value))


def _find_store_port(service: StackService) -> int | None:
    """Return the port of a data store, unless a file may choose another."""
    image = re.split("[:@]", service.image.removeprefix("docker.io/").removeprefix("library/"))[0]
    products = (x for x in get_store_products() if re.fullmatch(x["images"], image))
    has_options = re.search(r"\.c(o?nf|fg)\b|--(shard|config)svr|sentinel", service.command_text)
    if has_options or service.get_yaml_node_at_path("configs"):
        return None
    given = _PORT_OPTION_PATTERN.search(service.command_text)
    return next((int(given[1] if given else each["port"]) for each in products), None)
