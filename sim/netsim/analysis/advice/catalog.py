"""The catalog of changes in `data/changes.yaml`: their cost, causes and side effects."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache
from typing import NamedTuple

from netsim.core.data_files import load_data_table

COSTS = ("free", "resources", "hardware")
#: Causes that share the remedies of another one.
CAUSE_ALIASES = dict.fromkeys(
    ("backlog", "low_throughput", "cpu", "cpu_limit", "threads", "workers", "client_pool"),
    "unserved",
) | dict.fromkeys(("link_down", "partition"), "undetected_node")


class ChangeKind(NamedTuple):
    """An entry of the catalog. The data file describes the fields."""

    cost: str
    causes: Sequence[str] = ()
    bottlenecks: Sequence[str] = ()
    side_effects: Sequence[str] = ()
    manual: str | None = None


@cache
def load_change_catalog() -> dict[str, ChangeKind]:
    """Return the kinds of change by the code of their message, in the order of the file."""
    return {code: ChangeKind(**row) for code, row in load_data_table("changes.yaml").items()}


def get_proposed(name: str) -> int:
    """Return a value that changes propose, in the unit that `data/proposals.yaml` gives."""
    return int(load_data_table("proposals.yaml")[name]["value"])


def list_changes_for_cause(code: str) -> list[str]:
    """Return the kinds of change that address a cause of failed requests."""
    code = CAUSE_ALIASES.get(code, code)
    return [name for name, kind in load_change_catalog().items() if code in kind.causes]
