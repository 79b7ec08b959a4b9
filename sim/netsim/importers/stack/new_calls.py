"""Finds the calls that a stack has gained since its scenario was written."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping, Sequence

from netsim.importers.stack.call_graph import CONFIDENCE_EXPLICIT, StackCall
from netsim.importers.stack.external import find_external_addresses
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.names import choose_free_name
from netsim.importers.stack.normalize import get_mapping_entries
from netsim.importers.stack.proxies import list_proxies
from netsim.importers.stack.reimport import hash_call, read_known_calls
from netsim.scenario.upstreams import ConfiguredUpstream
from netsim.scenario.yaml_tree import YamlNode


def hash_calls(stack: Stack, calls: Sequence[StackCall], names: Mapping[str, str]) -> list[str]:
    """Return what an import remembers of the calls within a stack, and of those that leave it."""
    pairs = [(each.source, names.get(each.to, each.to)) for each in calls]
    for name, service in stack.services.items():
        pairs += ((name, each.key) for each in find_external_addresses(stack, service))
    return [hash_call(names.get(caller, caller), callee) for caller, callee in pairs]


def iter_new_calls(
    stack: Stack,
    calls: Sequence[StackCall],
    names: Mapping[str, str],
    text: str,
    listed: Collection[str],
    tree: YamlNode,
) -> Iterator[ConfiguredUpstream]:
    """Yield the calls that the import of a scenario's `text` has not seen.

    Without a record of those, a call is new if its callee is not among the `listed` services.
    """
    known = read_known_calls(text)
    for call in calls:
        caller = names[call.source]
        callee = names[call.to]
        is_new = callee not in listed if known is None else hash_call(caller, callee) not in known
        is_request = call.confidence == CONFIDENCE_EXPLICIT and call.kind == "request"
        # A proxy's upstreams have their own finding, and a scenario may leave out some of them.
        is_optional = known is None and call.source in list_proxies(stack)
        is_reachable = stack.services[call.to].has_tasks and stack.list_shared_networks(
            call.source, call.to
        )
        if is_new and is_request and not is_optional and is_reachable:
            yield ConfiguredUpstream(caller, callee, (call.file, call.line))
    if known is not None:
        yield from _iter_new_external_calls(stack, names, known, tree)


def _iter_new_external_calls(
    stack: Stack, names: Mapping[str, str], known: Collection[str], tree: YamlNode
) -> Iterator[ConfiguredUpstream]:
    """Yield the unknown addresses of the services that have more than they call."""
    external = get_mapping_entries(tree.get_child("external"))
    for name, service in stack.services.items():
        caller = names[name]
        addresses = find_external_addresses(stack, service)
        new = [each for each in addresses if hash_call(caller, each.key) not in known]
        if new and len(_list_targets(tree, caller) & external.keys()) < len(addresses):
            callee = choose_free_name(f"external-{new[-1].kind}", {*external, *names.values()})
            yield ConfiguredUpstream(caller, callee, new[-1].node.location)


def _list_targets(tree: YamlNode, caller: str) -> set[str]:
    """Return the names that a service of a scenario calls, also on its routes."""
    service = tree.find(("services", caller))
    leaves = service.iter_leaves() if service else ()
    return {re.split("[:/]", str(leaf.value))[0] for path, leaf in leaves if "to" in path}
