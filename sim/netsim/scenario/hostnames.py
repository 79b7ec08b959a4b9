"""Real names of machines: where a scenario names a node, its hostname means it, too (``drain: ant``).

They are put into the tree as own names (``worker-1``), so that nothing later knows two names of a node."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.scenario.schema.fault_spec import FAULT_KINDS
from netsim.scenario.validation.events import NODE_VERBS
from netsim.scenario.yaml_tree import YamlNode

#: Where nodes are named; None stands for every key or item.
_PLACES: tuple[tuple[str | None, ...], ...] = (
    *(("faults", None, verb) for verb, kind in FAULT_KINDS.items() if kind.targets_nodes),
    ("faults", None, "partition", None, None),
    *(("operations", None, verb) for verb in NODE_VERBS),
    ("containers", None, "node"),
    ("hypervisors", None, "nodes", None),
    ("outside", "load_balancer", "nodes", None),
    ("cluster_store", "nodes", None),
)


def by_node_names(tree: YamlNode) -> None:
    """Puts own names for hostnames into the tree; what is an own name or a group already stays."""
    real, own = {}, set()
    for group in _values(tree, ("nodes", None)):
        own.add(group[0])
        for i, hostname in enumerate(_values(group[1], ("hostnames", None)), 1):
            real[str(hostname[1].value)] = f"{group[0]}-{i}"
    known = {
        name: node for name, node in real.items() if name not in own and name not in real.values()
    }
    for place in _PLACES if known else ():
        for _, node in _values(tree, place):
            if isinstance(node.value, str) and node.value in known:
                node.value = known[node.value]


def _values(node: YamlNode, place: tuple[str | None, ...]) -> Iterator[tuple[str, YamlNode]]:
    """The values at a place, each with its last key."""
    key, *rest = place
    inner = node.value
    if isinstance(inner, dict):
        below = [(name, entry.value) for name, entry in inner.items() if key in (None, name)]
    else:
        below = [("", one) for one in inner] if isinstance(inner, list) and key is None else []
    for name, one in below:
        yield from _values(one, tuple(rest)) if rest else [(name, one)]
