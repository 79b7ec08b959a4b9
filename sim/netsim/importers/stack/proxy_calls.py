"""Gives the calls in a scenario the settings of their proxy's configuration.

This happens whenever the scenario is loaded, so that it follows changes to the configuration.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from netsim.core.grouping import group_by_key
from netsim.importers.proxies.rules import CallSetting
from netsim.importers.stack.normalize import get_list_items, get_mapping_entries, make_entry
from netsim.importers.stack.proxies import OUTER_TRAEFIK, ProxyCall, StackProxy
from netsim.scenario.schema.targets import TASKS_DNS_PREFIX
from netsim.scenario.upstreams import ConfiguredUpstream
from netsim.scenario.yaml_tree import YamlEntry, YamlNode


class DraftUpstream(NamedTuple):
    """The services that one call of a proxy reaches, with its `to` and its other keys."""

    members: Sequence[str]
    to: str | list[str]
    settings: Sequence[CallSetting]


def plan_upstreams(
    proxy: StackProxy,
    callees: Sequence[str],
    names: Mapping[str, str],
    routes: Mapping[str, tuple[str, ...]],
) -> dict[str, DraftUpstream]:
    """Return the calls to write for a proxy, by the scenario name of their first service.

    Args:
        proxy: The proxy.
        callees: The services that it can reach.
        names: The name in the scenario of each service in the stack.
        routes: The routes of the services that have any. Those of a pool must be equal.
    """
    upstreams = {}
    for call in proxy.calls:
        reached = ((routes.get(name), name) for name in call.servers if name in callees)
        for pool in group_by_key(reached).values():
            to = [
                (TASKS_DNS_PREFIX if name in call.by_tasks else "") + names[name] for name in pool
            ]
            members = [names[name] for name in pool]
            upstreams[members[0]] = DraftUpstream(members, to if to[1:] else to[0], call.settings)
    return upstreams


def iter_configured_upstreams(
    proxies: Mapping[str, StackProxy], names: Mapping[str, str]
) -> Iterator[ConfiguredUpstream]:
    """Yield each service that a proxy of the stack forwards to, by their names in the scenario."""
    for name, proxy in proxies.items():
        if name not in names:
            continue
        for call in proxy.calls:
            backups = [x for each in call.settings if each.key == "backups" for x in each.value]
            for member, server in call.servers.items():
                if member in backups:
                    continue
                yield ConfiguredUpstream(names[name], names[member], server.directive.location)


def apply_proxy_settings(
    tree: YamlNode, proxies: Mapping[str, StackProxy], names: Mapping[str, str]
) -> None:
    """Add the keys that the calls of proxies omit, each with the file and line of its directive.

    `tree` is the scenario, which is modified in place.
    """
    by_name = {names[name]: proxy for name, proxy in proxies.items() if name in names}
    for name, entry in get_mapping_entries(tree.get_child("services")).items():
        service = entry.value
        program = service.get_value("software") or service.get_value("image", "name")
        is_traefik = "traefik" in str(program or service.get_value("image"))
        proxy = by_name.get(name)
        if not proxy and is_traefik:
            proxy = proxies.get(OUTER_TRAEFIK)
        if not proxy:
            continue
        by_host = _map_hosts_to_calls(tree, proxy, names)
        if not by_host:
            continue
        for node, to in _iter_calls(service):
            first_target = (get_list_items(to) or [to])[0]
            if found := by_host.get(_get_name(str(first_target.value))):
                _apply_to_call(node, _add_backups(node, to, found, names), found)


def _map_hosts_to_calls(
    tree: YamlNode, proxy: StackProxy, names: Mapping[str, str]
) -> dict[str, ProxyCall]:
    """Return a proxy's calls by each name of their servers, including that of a replica set."""
    by_host = {
        host: call
        for call in proxy.calls
        for member, server in call.servers.items()
        for host in (_get_name(server.host), names[member])
    }
    for path, members in tree.find_all("replica_sets", "*", "members"):
        listed = [str(item.value) for item in get_list_items(members)]
        calls = [by_host[name] for name in listed if name in by_host]
        if calls:
            # The first is that of the most general route.
            call = min(calls, key=proxy.calls.index)
            by_host[str(path[1])] = _adapt_to_replica_set(call, listed, names)
    return by_host


def _adapt_to_replica_set(
    call: ProxyCall, members: Sequence[str], names: Mapping[str, str]
) -> ProxyCall:
    """Return a proxy's call with the members that it lists, and with no checks but its own."""
    settings = [each for each in call.settings if each.key != "discovery"]
    directive = next(iter(call.servers.values())).directive
    hosts = [names[name] for name in call.servers if names[name] in members]
    if any(each.directive.name == "server backup" for each in settings):
        hosts += [name for name in members if name not in hosts]
    settings.append(CallSetting("hosts", hosts, directive))
    if not any(each.key.startswith("active_check") for each in settings):
        settings.append(CallSetting("active_check", None, directive))
    return call._replace(settings=settings)


def _get_name(target: str) -> str:
    return target.partition("/")[0].partition(":")[0].removeprefix(TASKS_DNS_PREFIX)


def _iter_calls(node: YamlNode) -> Iterator[tuple[YamlNode, YamlNode]]:
    """Yield each call below a service, route or group, with its `to`."""
    if to := node.get_child("to"):
        yield node, to
    routes = (route for _, route in node.find_all("routes", "*"))
    for child in (*get_list_items(node.get_child("calls")), *routes):
        yield from _iter_calls(child)


def _add_backups(
    node: YamlNode, to: YamlNode, call: ProxyCall, names: Mapping[str, str]
) -> YamlNode:
    """Append the backups of the configuration to the `to` of a call, and return the new `to`."""
    setting = next((each for each in call.settings if each.key == "backups"), None)
    entries = get_mapping_entries(node)
    if setting is None or "backups" in entries:
        return to
    backups = {names[name]: name in call.by_tasks for name in setting.value}
    own = [x for x in get_list_items(to) or [to] if _get_name(str(x.value)) not in backups]
    if not own:
        node.value = entries | {"backups": to.to_entry([])}
        return to
    added = [(TASKS_DNS_PREFIX if by_tasks else "") + name for name, by_tasks in backups.items()]
    entries["to"] = to.to_entry([*own, *map(to.with_value, added)])
    node.value = entries | {"backups": make_entry(to, list(backups))}
    return entries["to"].value


def _apply_to_call(node: YamlNode, to: YamlNode, call: ProxyCall) -> None:
    explicit = get_mapping_entries(node)
    added: dict[str, YamlEntry] = {}
    for key, value, directive in call.settings:
        place = YamlNode(*directive.location, 1, None)
        top, _, below = key.partition(".")
        entry = added.setdefault(top, make_entry(place, {} if below else value))
        if isinstance(entry.value.value, dict):
            entry.value.value[below] = make_entry(place, value)
    if "client" in explicit:  # The library's preset describes its connections.
        added.pop("connection", None)
    node.value = added | explicit
    is_discovered = "discovery" not in explicit and node.get_value("discovery")
    if is_discovered and isinstance(to.value, str) and not to.value.startswith(TASKS_DNS_PREFIX):
        if call.by_tasks == call.servers.keys():
            node.value["to"] = to.to_entry(TASKS_DNS_PREFIX + to.value)
        else:  # The scenario calls only one VIP of a pool.
            node.value["discovery"] = to.to_entry(None)
