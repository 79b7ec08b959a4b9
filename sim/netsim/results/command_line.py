"""How to repeat exactly a run: ``manifest.command`` of a result, and its line for a shell."""

from __future__ import annotations

import shlex
from collections.abc import Mapping
from typing import Any

from netsim.scenario.schema.root import Scenario


def command_of(
    scenario: Scenario, seed: int, replications: int, engine: str, advice: str
) -> dict[str, Any]:
    """What ``netsim run`` needs to give the same numbers; ``file`` is null for a scenario that was in no file."""
    asked = scenario.overrides
    return {
        "file": scenario.source,
        "set": dict(asked.set),
        "add": dict(asked.add),
        "load": None if asked.load == 1 else f"{asked.load:.9g}x",
        "seed": seed,
        "replications": replications,
        "engine": engine,
        "advice": advice,
        "ignore_limits": scenario.tolerant,
    }


def command_line(command: Mapping[str, Any]) -> str:
    """``netsim run FILE ...``, quoted for a shell."""
    words = ["netsim", "run", command["file"] or "FILE"]
    for option in ("add", "set"):
        for path, value in command[option].items():
            words += [f"--{option}", f"{path}={value}"]
    for option in ("load", "seed", "replications", "engine", "advice"):
        if command.get(option) is not None:
            words += [f"--{option}", str(command[option])]
    if command["ignore_limits"]:
        words.append("--ignore-limits")
    return shlex.join(words)
