"""Connects the configuration of a stack's proxies to the services that they forward to."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import NamedTuple

from netsim.core.data_files import load_data_table
from netsim.core.messages import Message, message
from netsim.importers.proxies.caddy import read_caddy
from netsim.importers.proxies.config import Directive, ProxyConfig, Server, Upstream, select
from netsim.importers.proxies.haproxy import read_haproxy
from netsim.importers.proxies.listening import list_addresses
from netsim.importers.proxies.nginx import read_nginx
from netsim.importers.proxies.pgbouncer import read_pgbouncer
from netsim.importers.proxies.rules import (
    CallSetting,
    list_warnings,
    matters_without_upstream,
    translate_directives,
)
from netsim.importers.proxies.source import ProxySource
from netsim.importers.proxies.traefik import read_traefik
from netsim.importers.proxies.traefik_options import find_rejected_option, lacks_ping
from netsim.importers.repository.files import Location
from netsim.importers.stack.conventions import get_pattern
from netsim.importers.stack.host_names import HostResolver
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import identify_service, open_proxy_source, read_config_files
from netsim.importers.stack.replica_sets import list_replica_sets
from netsim.importers.stack.routing_labels import get_routing_labels
from netsim.importers.stack.scalars import format_scalar
from netsim.importers.stack.service import StackService
from netsim.scenario.findings import (
    FINDING_PROXY_CANNOT_START,
    Finding,
    SourceLocation,
    make_finding,
)
from netsim.scenario.hazards import match_hazard
from netsim.scenario.programs import list_program_and_ancestors, parse_image_version
from netsim.scenario.schema.targets import TASKS_DNS_PREFIX

#: Stands for a Traefik in another stack, which reads the labels that no proxy of this one does.
OUTER_TRAEFIK = ""
#: The most directives that are converted for all routes of a proxy. Further routes are listed.
MAX_CONVERTED_DIRECTIVES = 30_000
#: Routes that get few requests, however short their path is.
_MINOR_ROUTE_PATTERN = re.compile(r"=|health|status|metrics|admin|login|socket|/(?:ws|ping|up)\b")
_READERS = {
    "nginx": read_nginx,
    "caddy": read_caddy,
    "haproxy": read_haproxy,
    "pgbouncer": read_pgbouncer,
}
_WEIGHT_NAMES = (
    "weight",
    "server weight",
    "loadbalancer.server.weight",
    "loadbalancer.servers.weight",
)
_SCRIPT_PATTERN = re.compile(r"\b(?:ba|a|da)?sh\b|entrypoint")
_LOCAL_HOSTS = ("localhost", "127.0.0.1", "0.0.0.0", "unix")
#: In a damaged file, any word can be in the place of a directive's name, even a password.
_SHOWN_NAME_PATTERN = re.compile(r"[a-z_. ()-]{1,80}(?:\d[a-z_]*)?")


class ProxyCall(NamedTuple):
    """The call with which a proxy reaches one pool of services.

    Attributes:
        servers: The address by which the proxy knows each service.
        by_tasks: The services whose address resolves to their tasks instead of a VIP.
        settings: The keys of the call.
    """

    servers: dict[str, Server]
    by_tasks: frozenset[str]
    settings: Sequence[CallSetting]


@dataclass(slots=True)
class StackProxy:
    """What was read about a proxy or connection pooler.

    Attributes:
        calls: Its calls. A service belongs to at most one of them.
        findings: The settings that are not modeled, or that do not work as intended in a swarm.
        is_complete: Whether its files show all its calls, so that none need to be inferred.
        lists_backends: Whether its routes are known, so that only an address can add a call.
        can_serve: False if it exits at once, or never gets traffic because it is never healthy.
        addresses: All addresses on which it listens, or none if any is unknown.
        ports_by_service: The ports to which any of its routes send requests. None is unknown.
        depends_on_release: Whether its calls differ between the releases that its tag allows.
        local_servers: The upstream servers at a TCP port of the loopback address.
        service_by_alias: The service behind each name that its log can have for an upstream.
        unknown_servers: The upstream servers that are no service of the stack.
        start_names: The servers without whose address it exits at its start.
        is_certain: Whether it runs with just the configuration that was read.
        log_filters: The setting that keeps some requests out of its access log, by log format.
    """

    calls: list[ProxyCall] = field(default_factory=list)
    findings: list[Finding] = field(default_factory=list)
    is_complete: bool = False
    lists_backends: bool = False
    can_serve: bool = True
    addresses: list[Directive] = field(default_factory=list)
    ports_by_service: dict[str, list[int | None]] = field(default_factory=dict)
    depends_on_release: bool = False
    local_servers: list[Server] = field(default_factory=list)
    service_by_alias: dict[str, str] = field(default_factory=dict)
    unknown_servers: list[Server] = field(default_factory=list)
    start_names: list[Server] = field(default_factory=list)
    is_certain: bool = False
    log_filters: dict[str, Directive] = field(default_factory=dict)

    def reject(self, location: SourceLocation, detail: Message, fix: Message) -> None:
        """Record a reason why it cannot start."""
        self.findings.append(make_finding(FINDING_PROXY_CANNOT_START, location, detail, fix))
        self.can_serve = False

    def get_call(self, service: str) -> ProxyCall | None:
        """Return the call that reaches a service, if there is one."""
        return next((call for call in self.calls if service in call.servers), None)


def list_proxies(stack: Stack) -> dict[str, StackProxy]:
    """Read the configuration of each proxy in a stack, and the labels for `OUTER_TRAEFIK`."""
    if stack.proxy_cache is not None:
        return stack.proxy_cache
    proxies = {}
    hosts = HostResolver(stack)
    labels = {name: list(_iter_labels(stack, each)) for name, each in stack.services.items()}
    unread = {name: each for name, each in labels.items() if each}
    for name, service in stack.services.items():
        program = identify_service(service)
        names = [*list_program_and_ancestors(program.name)] if program.name else []
        kind = next((n for n in (*names, program.product) if n in (*_READERS, "traefik")), None)
        if kind is None:
            if program.role == "proxy" or "database-proxy" in names:
                proxies[name] = StackProxy(findings=list(_report_unknown_format(service)))
            elif "nginx" in service.process.others:
                # It serves a process next to it, so its limits apply to no call.
                source = open_proxy_source("nginx", service)
                config = ProxyConfig(directives=read_nginx(source).directives)
                proxies[name] = _Linker(stack, name, source, hosts).link(config)
            continue
        proxies[name] = _read_proxy(stack, service, open_proxy_source(kind, service), labels, hosts)
        if kind == "traefik":
            unread = {n: e for n, e in unread.items() if not stack.list_shared_networks(name, n)}
    if unread:
        source = ProxySource("traefik")
        linker = _Linker(stack, OUTER_TRAEFIK, source, hosts)
        proxies[OUTER_TRAEFIK] = linker.link(read_traefik(source, unread))
    for name in proxies.keys() & stack.services.keys():
        proxies[name].findings += _find_shared_client_limits(stack.services[name], proxies)
    stack.proxy_cache = proxies
    return proxies


def get_proxy(stack: Stack, name: str) -> StackProxy:
    """Return what was read about a service as a proxy. For any other service, that is nothing."""
    return list_proxies(stack).get(name) or StackProxy()


def _read_proxy(
    stack: Stack,
    service: StackService,
    source: ProxySource,
    labels: Mapping[str, Sequence[Directive]],
    hosts: HostResolver,
) -> StackProxy:
    is_traefik = source.program == "traefik"
    config = read_traefik(source, labels) if is_traefik else _READERS[source.program](source)
    proxy = _Linker(stack, service.name, source, hosts).link(config)
    missing_files = list(_report_missing_files(service, source))
    proxy.findings += missing_files
    for each in config.rejected:
        detail = message("stack.rejected_value", service=service.name, setting=each.name)
        proxy.reject(each.location, detail, message("stack_fix.plain_value"))
    has_all_files = not (missing_files or _has_missing_include(config))
    proxy.start_names = config.start_names
    proxy.is_certain = not (source.has_guessed_files or _may_rewrite_configuration(service))
    if has_all_files and proxy.is_certain:
        proxy.addresses = list_addresses(source, config, service.base_image)
        # The main file of the official image has no resolver.
        if source.is_complete and service.base_image.startswith("nginx"):
            proxy.findings += _report_unresolved_servers(service.name, proxy, config.unresolved)
    serves_files = select(config.directives, "root", "alias", "try_files", "file_server")
    if identify_service(service).name == "static" or (serves_files and not config.upstreams):
        proxy.is_complete = source.is_complete and has_all_files
    proxy.lists_backends = proxy.is_complete
    if is_traefik:
        proxy.is_complete = False  # It also has providers that netsim does not read.
        proxy.lists_backends = bool(proxy.calls) and source.is_complete and not missing_files
        if not missing_files:
            _check_traefik_startup(service, source, proxy)
    return proxy


def _may_rewrite_configuration(service: StackService) -> bool:
    """Return whether a script or a build step can change the files that were read."""
    built = service.built_image
    words = [str(node.value) for node in service.arguments]
    if built and not words:
        settings = (built.settings.get(key) for key in ("ENTRYPOINT", "CMD"))
        words = [word for each in settings if each for word in each.words]
    return bool(_SCRIPT_PATTERN.search(" ".join(words[:1])) or (built and built.edits))


def _report_unresolved_servers(
    name: str, proxy: StackProxy, servers: Sequence[Server]
) -> Iterator[Finding]:
    """Report the first service to which nginx sends a route's requests without a resolver."""
    called = {each for call in proxy.calls for each in call.servers.values()}
    for server in [each for each in servers if each in called][:1]:
        detail = message("stack.no_resolver", service=name, host=server.host)
        fix = message("stack_fix.add_resolver")
        finding = make_finding("unknown-host", server.directive.location, detail, fix)
        yield finding if called.issubset(servers) else finding.with_effect("prevents_pass")


def _has_missing_include(config: ProxyConfig) -> bool:
    """Return whether a file that may have routes is included, but was not found."""
    includes = select(config.directives, "include", "import")
    return not all(get_pattern("stock_include").search(each.value) for each in includes)


def _check_traefik_startup(service: StackService, source: ProxySource, proxy: StackProxy) -> None:
    """Add a finding to `proxy` for each reason why Traefik cannot start."""
    if rejected := find_rejected_option(source, service.base_image):
        option, rule = rejected
        name = ".".join(option.name.split(".")[:3])
        detail = message("stack.rejected_option", service=service.name, option=name)
        proxy.reject(option.location, detail, message("stack_fix.replace_option", rule=rule))
    check = service.healthcheck
    if not (check and service.has_healthcheck):
        return
    if lacks_ping(source, service.health_test, service.base_image):
        detail = message("stack.no_ping", service=service.name)
        fix = message("stack_fix.enable_ping")
        proxy.findings.append(make_finding(FINDING_PROXY_CANNOT_START, check, detail, fix))
        # A port in host mode is open until the task is killed.
        proxy.can_serve &= any(port.mode == "host" for port in service.ports)


def _iter_labels(stack: Stack, service: StackService) -> Iterator[Directive]:
    for key, node in get_routing_labels(stack, service).items():
        prefix, _, name = re.sub(r"\[\d+\]", "", key).lower().partition(".")
        if prefix == "traefik":
            value = format_scalar(node.value)
            location = node.location
            yield Directive(name, (value,), location, label=(service.name, key))


def _rank_route(upstream: Upstream) -> tuple[bool, int, int]:
    """Sort the route first that is most likely to carry the traffic."""
    is_minor = upstream.is_minor or bool(_MINOR_ROUTE_PATTERN.search(upstream.condition))
    return is_minor, len(upstream.condition.strip("/")), -len(upstream.servers)


class _Linker:
    """Turns the upstreams of the proxy `name` into calls."""

    def __init__(self, stack: Stack, name: str, source: ProxySource, hosts: HostResolver) -> None:
        self.stack, self.name, self.source, self.hosts = stack, name, source, hosts
        self.proxy = StackProxy(is_complete=source.has_read_file and source.is_complete)
        self.omitted: list[Directive] = []
        #: The services behind the routes to which the omitted directives apply.
        self.callees: dict[Location, tuple[str, ...]] = {}

    @cached_property
    def _set_members(self) -> set[str]:
        """The services of the stack that are members of a replica set."""
        return {name for each in list_replica_sets(self.stack) for name in each.members}

    def link(self, config: ProxyConfig) -> StackProxy:
        """Return one call for each pool, with the settings of its most general route."""
        used = set()
        count = 0
        for upstream in sorted(config.upstreams, key=_rank_route):
            count += len(upstream.directives)
            if count > MAX_CONVERTED_DIRECTIVES:
                self.proxy.is_complete = False
                if upstream.servers:
                    self.omitted.append(upstream.servers[0].directive)
            elif servers := self._resolve_servers(upstream):
                used |= {(each.name, each.location, each.label) for each in upstream.directives}
                self._add_call(self._build_call(upstream, servers))
                for alias in upstream.names:
                    self.proxy.service_by_alias.setdefault(alias.lower(), next(iter(servers)))
                for name, server in servers.items():
                    self.proxy.ports_by_service.setdefault(name, []).append(server.port)
        self.omitted += [
            each
            for each in config.directives
            if (each.name, each.location, each.label) not in used
            and matters_without_upstream(self.source.program, each)
        ]
        self.proxy.findings += _report_directives(
            self.name, self.omitted, self.source, self.callees
        )
        self.proxy.log_filters = _find_log_filters(self.source.program, config)
        has_missing_include = any(each.name == "include" for each in self.omitted)
        self.proxy.is_complete &= bool(self.proxy.calls) and not has_missing_include
        return self.proxy

    def _resolve_servers(self, upstream: Upstream) -> dict[str, Server]:
        servers: dict[str, Server] = {}
        for each in upstream.servers:
            if each.directive.label:
                if not self.name or self.stack.list_shared_networks(self.name, each.host):
                    servers.setdefault(each.host, each)
                continue
            found = self.hosts.find_service(self.name, each.host) if self.name else None
            if found:
                servers.setdefault(found, each)
            elif each.host not in _LOCAL_HOSTS:
                self.proxy.is_complete = False
                self.proxy.unknown_servers.append(each)
                self.omitted.append(each.directive.derive("upstream that is not a known service"))
            elif each.port:
                self.proxy.local_servers.append(each)
        servers.pop(self.name, None)
        return servers

    def _resolve_backups(
        self, upstream: Upstream, servers: Mapping[str, Server]
    ) -> dict[str, Server]:
        """Return the backups that are further services. A replica set has its own standbys."""
        if not upstream.backups or not self._set_members.isdisjoint(servers):
            return {}
        found = self._resolve_servers(upstream._replace(servers=upstream.backups))
        return {name: each for name, each in found.items() if name not in servers}

    def _build_call(self, upstream: Upstream, servers: dict[str, Server]) -> ProxyCall:
        services = self.stack.services
        backups = self._resolve_backups(upstream, servers)
        servers = servers | backups
        directives = _drop_equal_weights(upstream)
        is_polled = servers.keys() if any(d.name == "tasks" for d in upstream.directives) else ()
        by_tasks = frozenset(
            name
            for name, each in servers.items()
            if name in is_polled
            or each.host.startswith(TASKS_DNS_PREFIX)
            or services[name].get_text_at_path("deploy", "endpoint_mode") == "dnsrr"
        )
        image = services[self.name].base_image if self.name else ""
        first = next(iter(servers))
        context = {
            "has_tasks": bool(by_tasks),
            "is_pool": len(servers) > 1,
            "primaries": len(servers) - len(backups),
            "is_set": not self._set_members.isdisjoint(servers),
            "addresses": sum(services[n].task_count if n in by_tasks else 1 for n in servers),
            "version": parse_image_version(image),
            "hides_replicas": not (by_tasks or len(servers) > 1) and services[first].has_copies,
            "sees_one_subnet": bool(self.name) and _sees_one_subnet(services[self.name]),
        }
        settings, omitted = translate_directives(self.source.program, directives, context)
        self.omitted += omitted
        self.callees |= {each.location: tuple(servers) for each in omitted}
        for code, each in list_warnings(self.source.program, directives, context):
            detail = message("stack.affinity", finding=code, proxy=self.name, service=first)
            self.proxy.findings.append(make_finding(code, each.location, detail))
        context["version"] = parse_image_version(image, is_oldest=True)
        if self.source.table.get("depends_on_version") and not self.proxy.depends_on_release:
            oldest, _ = translate_directives(self.source.program, directives, context)
            self.proxy.depends_on_release = oldest != settings
        if backups:
            place = next(iter(backups.values())).directive
            settings.append(CallSetting("backups", list(backups), place))
        # Traefik's preset already sends a call to one service past the VIP.
        return ProxyCall(servers, frozenset() if len(is_polled) == 1 else by_tasks, settings)

    def _add_call(self, call: ProxyCall) -> None:
        """Add a call, or report how it differs from an earlier one to the same services."""
        first = next(filter(None, map(self.proxy.get_call, call.servers)), None)
        if first is None:
            self.proxy.calls.append(call)
            return
        known = [each[:2] for each in first.settings]
        # A route for uploads has a separate size limit, which other requests never meet.
        compared = (each for each in call.settings if each.key != "max_request_size")
        self.omitted += [each.directive for each in compared if each[:2] not in known]
        self.omitted += [s.directive for n, s in call.servers.items() if not self.proxy.get_call(n)]


def _drop_equal_weights(upstream: Upstream) -> Sequence[Directive]:
    """Return the directives of an upstream, without its weights if all servers have the same."""
    weights = select(upstream.directives, *_WEIGHT_NAMES)
    values = {each.value for each in weights}
    if len(weights) < len(upstream.servers):
        values.add("1")
    is_equal = len(values) == 1 and values != {"0"}
    return [each for each in upstream.directives if not (is_equal and each in weights)]


def _sees_one_subnet(proxy: StackService) -> bool:
    """Return whether all requests come from the routing mesh, or from one overlay network."""
    return all(port.mode == "ingress" for port in proxy.ports) and "host" not in proxy.networks


def _find_log_filters(program: str, config: ProxyConfig) -> dict[str, Directive]:
    return {
        name: each
        for name, log_format in load_data_table("access_logs.yaml").items()
        if name.startswith(program) and "filter" in log_format
        for each in config.directives
        if re.match(log_format["filter"], each.text)
    }


def _report_directives(
    proxy: str,
    directives: Iterable[Directive],
    source: ProxySource,
    callees: Mapping[Location, tuple[str, ...]],
) -> list[Finding]:
    """Return a note that names each directive as not modeled, without its arguments."""
    findings: dict[object, Finding] = {}
    values = {each.value for each in source.environment.values()}
    for each in directives:
        # Below the name of a Traefik feature, keys can be chosen freely.
        name = ".".join(each.name.split(".")[: 4 if each.name.startswith("entrypoints") else 2])
        name = name if _SHOWN_NAME_PATTERN.fullmatch(name) and each.name not in values else ""
        owner, code = (each.label[0], "proxy-label") if each.label else (proxy, "proxy-setting")
        detail = message("not_modeled.proxy_setting", setting=name, service=owner)
        hazard = match_hazard(source.table, each.text, callees.get(each.location, (owner,)))
        finding = make_finding(code, each.location, detail).model_copy(update={"hazard": hazard})
        findings.setdefault((owner, name, each.location), finding)
    return list(findings.values())


def _find_shared_client_limits(
    service: StackService, proxies: Mapping[str, StackProxy]
) -> Iterator[Finding]:
    """Find limits per client address behind another proxy, or behind the routing mesh."""
    front = next((name for name, each in proxies.items() if each.get_call(service.name)), None)
    if front is None and {port.mode for port in service.ports} != {"ingress"}:
        return
    product = identify_service(service).product
    fix = None if front is None else message("stack_fix.real_address", product=product)
    for call in proxies[service.name].calls:
        settings = {each.key: each for each in call.settings}
        for key, size_key in (("rate_limit", "rate"), ("limit", "concurrency")):
            per = settings.get(f"{key}.per")
            if per and per.value == "source":
                size = settings[f"{key}.{size_key}"].value
                detail = message(
                    "stack.shared_client_limit",
                    service=service.name,
                    key=key,
                    size=size,
                    front=front,
                )
                yield make_finding("shared-client-limit", per.directive.location, detail, fix)


def _report_unknown_format(service: StackService) -> Iterator[Finding]:
    """Report a proxy without a reader if it has configuration, which Envoy always needs."""
    file = next(iter(read_config_files(service)), None)
    has_configs = service.get_yaml_node_at_path("configs") is not None
    if file or has_configs or identify_service(service).product == "envoy":
        yield _report_unread(service, (file[0], 1) if file else service.location, "")


def _report_missing_files(service: StackService, source: ProxySource) -> Iterator[Finding]:
    """Report configuration that is mounted from outside the repository, or is in JSON."""
    repository = service.files.repository
    for target, path, is_mount, *_ in service.files.layers:
        is_known = path and (repository.is_file(path) or repository.is_folder(path))
        is_unread = target.endswith(".json") or (is_mount and not is_known)
        if is_unread and re.search(source.table["mounts"], target) and "/log/" not in target:
            yield _report_unread(service, service.location, target)


def _report_unread(service: StackService, location: Location, path: str) -> Finding:
    product = identify_service(service).product
    detail = message("not_modeled.proxy_file", service=service.name, product=product, path=path)
    return make_finding("proxy-setting", location, detail)
