"""Chooses the names of a scenario, so that none that netsim invents or reserves is the user's.

Docker keeps nodes, services and aliases apart, and a scenario does not. The user's name stays
wherever a scenario can have it, and netsim's own gives way.
"""

from __future__ import annotations

import itertools
import re
from collections.abc import Collection, Container

from netsim.importers.stack.draft import ScenarioDraft
from netsim.importers.stack.host_names import list_dns_names
from netsim.importers.stack.loader import NODE_LOCAL_NETWORKS, Stack
from netsim.importers.stack.service import parse_constraints
from netsim.scenario.assumptions import EXTERNAL_PROXY_SERVICE_NAME
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.work import LOCALHOST

_RESERVED_ALIASES = ("outside", LOCALHOST, EXTERNAL_PROXY_SERVICE_NAME)
RESERVED_SERVICE_NAMES = (*_RESERVED_ALIASES, "leader")
_RESERVED_NETWORK_NAMES = (*NODE_LOCAL_NETWORKS, "ingress", "docker_gwbridge")
#: A name has at most 63 characters. This leaves room for a number.
_MAX_STEM_LENGTH = 59


def sanitize_name(name: str, default: str) -> str:
    """Replace the characters that a name in a scenario cannot have."""
    return re.sub(r"[^a-zA-Z0-9_-]+", "-", name).strip("-_") or default


def choose_free_name(wanted: str, taken: Container[str]) -> str:
    """Return `wanted`, or else the first of `wanted-2`, `wanted-3` and so on that is not taken."""
    stem = wanted[:_MAX_STEM_LENGTH].rstrip("-_")
    names = itertools.chain([stem], (f"{stem}-{number}" for number in itertools.count(2)))
    return next(name for name in names if name not in taken)


def name_alias(host: str) -> str:
    """Return the name in a scenario of a network alias, also after `tasks.`."""
    return f"{host}-alias" if host.removeprefix("tasks.") in _RESERVED_ALIASES else host


def name_network(stack: Stack, key: str) -> str:
    """Return the name in a scenario of one of a stack's own networks.

    Invalid characters, such as dots, become hyphens. A reserved name such as `ingress` gets the
    suffix `-net`.
    """
    if _adapt_network_name(key) == key:
        return key
    keys = dict.fromkeys([*stack.resources_by_section["networks"], key])
    names = {each: each for each in keys if _adapt_network_name(each) == each}
    for each in keys:
        if each not in names:
            names[each] = choose_free_name(_adapt_network_name(each), names.values())
    return names[key]


def _adapt_network_name(key: str) -> str:
    plain = sanitize_name(key, "network")[:60].rstrip("-_")
    return f"{plain}-net" if plain in _RESERVED_NETWORK_NAMES else plain


def rename_clashing_node_groups(
    draft: ScenarioDraft, stack: Stack, service_names: Collection[str]
) -> None:
    """Rename each group of which a node, also a later one, would have the name of a service."""
    names = {*service_names, *list_dns_names(stack), *draft.replica_sets}
    stems = {match[1] for name in names if (match := re.fullmatch(r"(.+)-\d+", name))}
    required = {rule.value for each in stack.services.values() for rule in parse_constraints(each)}
    taken = {*stems, *draft.nodes, *(value.rpartition("-")[0] for value in required)}
    renamed = {}
    for group in filter(stems.__contains__, draft.nodes):
        renamed[group] = choose_free_name("host" if group == "node" else f"{group}-node", taken)
        taken.add(renamed[group])
        settings = draft.nodes[group]
        old_names = [f"{group}-{number}" for number in range(1, settings["count"] + 1)]
        if not required.isdisjoint(old_names):
            hostnames = settings.get("hostnames", [])
            settings["hostnames"] = hostnames + old_names[len(hostnames) :]
        draft.header_comment_sentences.append(
            f"The nodes of {group} are named {renamed[group]}, to differ from the services"
        )

    def rename(path: PathTuple) -> PathTuple:
        is_renamed = path[0] == "nodes" and path[1] in renamed
        return ("nodes", renamed[str(path[1])], *path[2:]) if is_renamed else path

    draft.nodes = {renamed.get(group, group): each for group, each in draft.nodes.items()}
    draft.choices = {rename(path): values for path, values in draft.choices.items()}
    draft.assumptions = [each._replace(path=rename(each.path)) for each in draft.assumptions]
