"""The same numbers by rack, site or zone, and hypervisor: what stands together, fails together and shares its links."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Any

from netsim.core.stats.intervals import estimate_mean
from netsim.network.model.entities import Model, SwarmNode, nic_tx_resource
from netsim.network.model.fabric import DOWN, UP, WAN, fabric_port_name, nodes_by_rack, site_of
from netsim.results.metrics.resources import StationNumbers
from netsim.results.records.resource_table import ResourceTable
from netsim.results.records.run_record import RunRecord


def place_rows(
    model: Model, stations: Mapping[str, StationNumbers], records: Sequence[RunRecord]
) -> list[dict[str, Any]]:
    """``places`` of ``result.json``, by kind (the label of racks and sites, or ``hypervisor``) in the order of the nodes.

    ``cpu``: the share of all cores there; ``link``: the busiest of the links that its nodes share towards others, null
    where there is none.
    """
    rows = []
    tasks, places = dict.fromkeys(model.nodes, 0), list(_places(model))
    for task in model.tasks.values():
        tasks[task.node.name] += 1
    busy = [ResourceTable.of(record.stations).busy_cores() for record in records] if places else []
    for kind, name, nodes in places:
        shared = [stations[one] for one in _links(model, kind, name, stations)]
        busiest = max(shared, key=lambda station: station.utilisation.value or 0.0, default=None)
        rows.append(
            {
                "kind": kind,
                "name": name,
                "nodes": [node.name for node in nodes],
                "tasks": sum(tasks[node.name] for node in nodes),
                "cpu": estimate_mean(map(partial(_cores, nodes), records, busy))
                .within(0, 1)
                .to_dict(),
                "link": None
                if busiest is None
                else {"station": busiest.name, **busiest.utilisation.to_dict()},
            }
        )
    return rows


def _places(model: Model) -> Iterator[tuple[str, str, list[SwarmNode]]]:
    places: dict[tuple[str, str], list[SwarmNode]] = {}
    wan = model.fabric.wan
    for node in model.nodes.values():
        if wan is not None:
            places.setdefault((wan.label, site_of(model, node)), []).append(node)
    if model.fabric.leaf_spine is not None:
        places |= {
            (model.fabric.leaf_spine.label, rack): nodes
            for rack, nodes in nodes_by_rack(model).items()
        }
    for node in model.nodes.values():
        if node.is_guest:
            places.setdefault(("hypervisor", node.machine), []).append(node)
    for (kind, name), nodes in places.items():
        yield kind, name, nodes


def _links(model: Model, kind: str, name: str, known: Mapping[str, object]) -> list[str]:
    if kind == "hypervisor":
        nic = model.scenario.hypervisors[name].nic
        names = [] if nic is None else [nic_tx_resource(name, nic), f"switch/{name}"]
    elif model.fabric.wan is not None and kind == model.fabric.wan.label:
        names = [fabric_port_name(name, WAN)]
    else:
        spines = 1 + (model.fabric.leaf_spine.spines if model.fabric.leaf_spine is not None else 0)
        names = [
            f"{fabric_port_name(name, way)}{spine}"
            for way in (UP, DOWN)
            for spine in range(1, spines)
        ]
    return [one for one in names if one in known]


def _cores(nodes: Sequence[SwarmNode], record: RunRecord, busy: Mapping[str, int]) -> float:
    machines = {node.machine: node.machine_cores for node in nodes}
    return sum(busy.get(machine, 0) for machine in machines) / (
        record.duration_ps * sum(machines.values())
    )
