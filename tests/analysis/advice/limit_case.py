"""A swarm in which one thing is the limit, and what arithmetic says of it."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

import netsim
from netsim.scenario import Scenario
from tests.analysis.advice.operational_laws import Swarm

#: The next thing is at most so full as the limit, or there would be two limits.
DISTANCE = 0.75


@dataclass(frozen=True)
class LimitCase:
    """A scenario and its limit: the code of the cause, the service, workload or node group that has to be named, and at how many times
    the present load it is reached (0: at any load), with the arithmetic in words. ``profiles``: host profiles that lie beside it."""

    name: str
    text: str
    code: str
    where: str
    factor: float
    arithmetic: str
    profiles: Mapping[str, str] = field(default_factory=dict)

    def load(self, folder: Path) -> Scenario:
        """The scenario, read from a folder in which its files are written."""
        for file, text in self.profiles.items():
            (folder / file).write_text(text, encoding="utf-8")
        path = folder / f"{self.name}.yaml"
        path.write_text(self.text, encoding="utf-8")
        scenario = netsim.load(path)
        if self.code == "mtu":  # or it is refused, since it cannot work
            scenario.tolerate()
        return scenario


def by_laws(name: str, code: str, where: str, swarm: Swarm) -> LimitCase:
    """A case whose limit follows from the utilisation law. Raises `ValueError` if the law names another thing than the author, or
    two that are close."""
    first, second = swarm.limits()[:2]
    if (first.code, first.where) != (code, where) or second.used > DISTANCE * first.used:
        raise ValueError(
            f"{name}: {first.used:.3f} {first.sentence}; {second.used:.3f} {second.sentence}"
        )
    return LimitCase(name, swarm.to_yaml(name), code, where, 1 / first.used, first.sentence)


def stated(
    name: str, code: str, where: str, used: float, sentence: str, swarm: Swarm, **profiles: str
) -> LimitCase:
    """A case whose limit the laws do not see: ``used`` is the share of it that the present load takes. Raises `ValueError` if
    cores, workers or pools are close to theirs."""
    other = next(limit for limit in swarm.limits() if (limit.code, limit.where) != (code, where))
    if other.used > DISTANCE * used:
        raise ValueError(f"{name}: {used:.3f} {sentence}; {other.used:.3f} {other.sentence}")
    files = {f"{file}.yaml": text for file, text in profiles.items()}
    return LimitCase(name, swarm.to_yaml(name), code, where, 1 / used, sentence, files)


def at_load(text: str, factor: float, duration_s: int) -> str:
    """A scenario with so many times the load, for so long."""
    text = re.sub(
        r"poisson: ([\d.]+)/s", lambda found: f"poisson: {float(found[1]) * factor:.6g}/s", text
    )
    text = re.sub(r"users: (\d+)", lambda found: f"users: {round(int(found[1]) * factor)}", text)
    return re.sub(r"(?m)^duration: \S+", f"duration: {duration_s}s", text)
