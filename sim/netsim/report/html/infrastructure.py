"""The ground that nodes stand on: tables of racks, sites, hypervisors and burst credit."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from netsim.core.old_formatting import quantity, with_interval
from netsim.network.model.resource_labels import resource_label
from netsim.report.messages import render
from netsim.results.result import Result
from netsim.results.scenario_summary import size_text


def place_table(result: Result) -> list[list[str]]:
    """A head and a row for each rack, site or hypervisor; nothing where all nodes stand at one switch."""
    places = result.data.get("places", [])
    if not places:
        return []
    rows = [
        [
            f"{row['kind']} {row['name']}",
            f"{len(row['nodes'])}",
            f"{row['tasks']}",
            with_interval(row["cpu"], "share"),
            "none"
            if row["link"] is None
            else f"{with_interval(row['link'], 'share')}, {render(resource_label(row['link']['station']))}",
        ]
        for row in places
    ]
    return [["place", "nodes", "tasks", "cores busy", "busiest link to others"], *rows]


def credit_table(result: Result) -> list[list[str]]:
    """A head and a row for each card direction that has burst credit."""
    credit = result.data.get("credit", [])
    if not credit:
        return []
    rows = [
        [
            render(resource_label(row["station"])),
            quantity(row["baseline_bps"], "bit/s"),
            size_text(row["credit_bytes"]),
            size_text(row["left_bytes"]["value"] or 0),
            _end(row),
        ]
        for row in credit
    ]
    return [
        ["card and direction", "baseline", "credit", "left at the end", "lasts at this load"],
        *rows,
    ]


def _end(row: Mapping[str, Any]) -> str:
    if row["out"]:
        return f"ran out at {with_interval(row['out_s'], 's')}"
    return "never empty" if row["lasts_s"]["value"] is None else with_interval(row["lasts_s"], "s")
