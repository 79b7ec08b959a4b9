"""Faults and operations in words: ``the crash of worker-3`` for the row ``crash worker-3``."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from netsim.core.old_formatting import duration
from netsim.scenario.schema.fault_spec import FAULT_KINDS

#: By the verb of an operation, to stand after "after" or before a colon.
_OPERATIONS = {
    "drain": "the drain of {}",
    "scale": "the scaling of {}",
    "update": "the update of {}",
    "rollback": "the rollback of {}",
    "connect": "the connection of {}",
    "disconnect": "the disconnection of {}",
}


def event_text(row: Mapping[str, Any]) -> str:
    """``the crash of worker-3 at 5 s`` for a row of ``failovers``."""
    verb, _, target = str(row["fault"]).partition(" ")
    noun = (
        FAULT_KINDS[verb].noun if verb in FAULT_KINDS else _OPERATIONS.get(verb, str(row["fault"]))
    )
    who = {"leader": "the leader"}.get(target, target.replace("=", " "))
    return f"{noun.format(who).strip()} at {duration(row['at_s'])}"
