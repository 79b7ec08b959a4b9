"""Reads the experiments of `cases.yaml`."""

from __future__ import annotations

from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from typing import Any

import yaml

FOLDER = Path(__file__).parent
GROUPS = ("recorded", "drawn", "redrawn")
#: A request that takes longer has failed.
DEADLINE_S = 2
#: How long the event `partition` lasts.
PARTITION_S = 20
#: The time between the starts of two members' restarts in the event `update`.
UPDATE_STEP_S = 30


@cache
def load_cases() -> dict[str, Any]:
    """Return the contents of `cases.yaml`."""
    return dict(yaml.safe_load((FOLDER / "cases.yaml").read_text(encoding="utf-8")))


@dataclass(frozen=True)
class Experiment:
    """One event in one store. `cases.yaml` describes the keys, and `lab` the events."""

    name: str
    store: str
    event: str
    clients: list[str]
    victim: int = 0
    watch_s: int = 70
    startup_s: int = 0
    has_arbiter: bool = False
    on_swarm: bool = False
    options: dict[str, int] = field(default_factory=dict)

    @property
    def members(self) -> list[str]:
        """The host names of the store's members."""
        size = load_cases()["stores"][self.store].get("size", 3)
        return [f"m{number}" for number in range(1, size + 1)]


def list_experiments(group: str) -> list[Experiment]:
    """Return the experiments of one of the `GROUPS`."""
    return [Experiment(name, **keys) for name, keys in load_cases()[group].items()]
