"""Where it is busy, as plain numbers: nodes by resource, and the busiest place of each kind."""

from __future__ import annotations

from collections import defaultdict
from typing import NamedTuple

from netsim.core.old_formatting import quantity, with_interval
from netsim.network.model.resource_labels import resource_label
from netsim.report.html.chart import Chart
from netsim.report.messages import render
from netsim.results.result import Result

RESOURCES = (("cpu", "cores"), ("nic_tx", "sending"), ("nic_rx", "receiving"))
#: More columns than this and the nodes of a group are drawn together, the busiest for all.
MAX_COLUMNS = 60
MAX_PLACES = 10
#: Places that are less busy are not told one by one.
IDLE = 0.01


class Column(NamedTuple):
    """One node of the heatmap, or several of a group: the greatest utilisation of each resource (0 to 1)."""

    label: str
    nodes: int
    shares: tuple[float | None, ...]


class Place(NamedTuple):
    """The busiest of ``alike`` places: a service's tasks, or one resource of a group's nodes. Shares are 0 to 1."""

    words: str
    alike: int
    utilisation: float
    low: float
    high: float
    wait: str
    drops: int


def group_names(result: Result) -> dict[str, str]:
    """The name of each node's group in ``setup``: nodes are called like their group, with ``-N`` if it has several. A node without one stands for itself."""
    groups = {group["group"] for group in result.data.get("setup", {}).get("nodes", [])}
    stems = ((node, node.rpartition("-")[0]) for node in result.data["nodes"])
    return {node: stem if stem in groups and node not in groups else node for node, stem in stems}


def places(result: Result, most: int = MAX_PLACES) -> list[Place]:
    """The busiest place of each kind, service and group of nodes. Single cores are left out: their node stands for them."""
    groups, stations = group_names(result), result.stations_all
    alike: dict[tuple[str, str], list[int]] = defaultdict(list)
    for row, (name, kind, node, use) in enumerate(
        stations.each("station", "kind", "node", "utilisation")
    ):
        if kind != "cpu" and use is not None:
            alike[
                kind, render(resource_label(name)) if kind == "workers" else groups.get(node, node)
            ].append(row)
    busiest = [_busiest_of(result, rows) for rows in alike.values()]
    busiest.sort(key=lambda place: (-place.utilisation, place.words))
    return [place for place in busiest[:most] if place.utilisation >= IDLE] or busiest[:1]


def _busiest_of(result: Result, rows: list[int]) -> Place:
    columns = result.stations_all.columns
    name = columns["station"][max(rows, key=columns["utilisation"].__getitem__)]
    station = result.stations_all[name]
    use = station["utilisation"]
    low, high = (use["value"] if use[end] is None else use[end] for end in ("low", "high"))
    drops = sum(map(columns["drops"].__getitem__, rows))
    wait = with_interval(station["wait_s"]["mean"], "s")
    return Place(render(resource_label(name)), len(rows), use["value"], low, high, wait, drops)


def busiest_node(result: Result) -> str:
    """The node whose cores are busiest; empty without nodes."""
    nodes = result.data["nodes"]
    return max(nodes, key=lambda name: nodes[name]["cpu"]["value"] or 0.0, default="")


def node_rows(
    result: Result,
) -> list[tuple[str, float | None, float | None, float | None, int, int]]:
    """(node, cores, sending, receiving (%), tasks, peak of conntrack entries), in the order of the scenario."""
    rows = []
    for name, numbers in result.data["nodes"].items():
        cores, sending, receiving = (_percent(numbers[key]["value"]) for key, _ in RESOURCES)
        rows.append((name, cores, sending, receiving, numbers["tasks"], numbers["conntrack_peak"]))
    return rows


def _percent(share: float | None) -> float | None:
    return None if share is None else share * 100


def heatmap(result: Result, most: int = MAX_COLUMNS) -> list[Column]:
    """At most about ``most`` columns: nodes of one group, busiest first, share a column where there are too many."""
    nodes = result.data["nodes"]
    values = {
        name: tuple(numbers[key]["value"] for key, _ in RESOURCES)
        for name, numbers in nodes.items()
    }
    if len(nodes) <= most:
        return [Column(name, 1, shares) for name, shares in values.items()]
    size = -(-len(nodes) // most)
    groups: dict[str, list[str]] = {}
    for name, group in group_names(result).items():
        groups.setdefault(group, []).append(name)
    columns = []
    for group_name, members in groups.items():
        members.sort(key=lambda name: -max((x for x in values[name] if x is not None), default=0.0))
        for k in range(0, len(members), size):
            some = members[k : k + size]
            shares = tuple(
                max((x for x in column if x is not None), default=None)
                for column in zip(*(values[name] for name in some), strict=True)
            )
            columns.append(
                Column(f"{group_name}, rank {k + 1} to {k + len(some)}", len(some), shares)
            )
    return columns


def heatmap_chart(result: Result) -> Chart:
    """Nodes by resource."""
    columns = (
        "node",
        "cores (%)",
        "link, sending (%)",
        "link, receiving (%)",
        "tasks",
        "tracked connections, peak",
    )
    rows = node_rows(result)
    shares = [(row[1], row[0]) for row in rows if row[1] is not None]
    title = "Every node: cores and link"
    if not shares:
        return Chart(title, "No node was measured.", columns, rows)
    busiest, least = (pick(shares, key=lambda one: one[0]) for pick in (max, min))
    reading = f"The busiest cores are those of {busiest[1]} ({busiest[0]:.3g} %), the idlest of {least[1]} ({least[0]:.3g} %)."
    together = max(column.nodes for column in heatmap(result))
    if together > 1:
        reading += f" Each column stands for up to {together} nodes of a group and shows the busiest of them."
    return Chart(title, reading, columns, rows)


def places_chart(result: Result) -> Chart:
    """The busiest place of each kind."""
    shown = places(result)
    rows = [
        (p.words, p.alike, p.utilisation * 100, p.low * 100, p.high * 100, p.wait, p.drops)
        for p in shown
    ]
    columns = ("place", "busiest of", "busy (%)", "95 % from", "95 % to", "mean wait", "drops")
    title = "The busiest places"
    if not shown:
        return Chart(title, "Nothing was busy.", columns, rows)
    dropped = sum(place.drops for place in shown)
    reading = f"The busiest place: {shown[0].words}, {quantity(shown[0].utilisation, 'share')} of the time."
    return Chart(
        title,
        reading + (f" {dropped:,} packets or requests were dropped there." if dropped else ""),
        columns,
        rows,
    )
