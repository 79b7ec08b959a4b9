"""Saves the inputs on which a check fails, and replays them without their generator.

A miss file is a scenario file. The comment at its top is YAML too: it names the check, says why
each figure missed and by how much, and holds the check's other inputs.
"""

from __future__ import annotations

import itertools
import math
import re
import shutil
import textwrap
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from pathlib import Path
from tempfile import TemporaryDirectory

import yaml

from netsim.core.grouping import group_by_key
from tools.consistency.canary import CANARY
from tools.consistency.case import SCENARIO, Case
from tools.consistency.checking import SeedReport, run_check
from tools.consistency.registry import CHECKS
from tools.consistency.scenarios import Keys
from tools.fuzz.shrinking import TIME_LIMIT_S, shrink_input

#: Shrinking is worth its time if it can try this many smaller scenarios.
MIN_SHRINKING_STEPS = 10
MAX_WHY_LENGTH = 300
#: The tests replay every miss that is kept, so a batch keeps only this many for each figure.
KEPT_MISSES_PER_FIGURE = 2


class _HeaderDumper(yaml.SafeDumper):
    """Writes the text of a file line by line."""


_HeaderDumper.add_representer(
    str,
    lambda dumper, text: dumper.represent_scalar(
        "tag:yaml.org,2002:str", text, style="|" if "\n" in text else None
    ),
)


@dataclass(frozen=True)
class Miss:
    """The inputs for which a check did not hold.

    Attributes:
        check: The name of the check.
        seed: The seed of the runs. It draws the inputs only if there are none.
        why: One line for each figure that missed, by its name.
        inputs: What the check drew.
        size: For each figure that missed, the sum of the sizes of its misses, rounded up.
    """

    check: str
    seed: int
    why: dict[str, str]
    inputs: Keys
    size: dict[str, float] = field(default_factory=dict)

    @classmethod
    def of_report(cls, report: SeedReport) -> Miss:
        """Return the miss of a report that has one."""
        why: dict[str, str] = {}
        for each in report.misses:
            why.setdefault(each.figure, " ".join(each.detail.split())[:MAX_WHY_LENGTH])
        sizes = group_by_key((each.figure, each.size) for each in report.misses)
        size = {figure: math.ceil(100 * sum(own)) / 100 for figure, own in sizes.items()}
        return cls(report.check, report.seed, why, report.inputs or {}, size)

    @classmethod
    def read(cls, file: Path, check: str | None = None) -> Miss:
        """Read a miss file, or with `check` any scenario file that names no other files."""
        text = file.read_text(encoding="utf-8")
        scenario = yaml.safe_load(text)
        inputs = {SCENARIO: scenario} if scenario else {}
        if not text.startswith("# check:"):
            if check is None:
                raise ValueError(f"{file} names no check. Choose one with --checks.")
            return cls(check, scenario.get("seed", 1), {}, inputs)
        comment = itertools.takewhile(lambda line: line.startswith("#"), text.splitlines())
        header = yaml.safe_load("".join(f"{line[2:]}\n" for line in comment))
        inputs |= header.get("inputs", {})
        size = header.get("size", {})
        return cls(check or header["check"], header["seed"], header["why"], inputs, size)

    @property
    def name(self) -> str:
        """The name of its file."""
        return f"{self.check}-{self.seed}.yaml"

    def write(self, folder: Path) -> Path:
        """Write the miss file, and return its path."""
        others = dict(self.inputs)
        scenario = others.pop(SCENARIO, None)
        header: Keys = {"check": self.check, "seed": self.seed, "why": self.why}
        header["size"] = self.size
        if others:
            header["inputs"] = others
        lines = yaml.dump(header, Dumper=_HeaderDumper, sort_keys=False, width=2 * MAX_WHY_LENGTH)
        text = textwrap.indent(lines, "# ", lambda _: True)
        if scenario:
            text += yaml.safe_dump(scenario, sort_keys=False, default_flow_style=None, width=100)
        folder.mkdir(parents=True, exist_ok=True)
        file = folder / self.name
        file.write_text(text, encoding="utf-8")
        return file

    def replay(self, folder: Path) -> SeedReport:
        """Run the check again in this process. Its files go into `folder`."""
        return run_check(self.check, Case(self.seed, folder, saved=self.inputs))

    def list_changes(self, replayed: Miss) -> list[str]:
        """Describe each figure that a replay misses by more than this one, or no longer misses."""
        changes = [f"no longer misses: {x}" for x in self.size if x not in replayed.size]
        for figure, size in replayed.size.items():
            bound = self.size.get(figure, 0)
            if size > bound:
                changes.append(f"grew from {bound} to {size}: {figure}: {replayed.why[figure]}")
        return changes


def keep_sample(reports: Iterable[SeedReport], source: Path, target: Path) -> list[Path]:
    """Copy the cheapest misses of each check and figure to another folder. Return the new files."""
    missed = group_by_key(
        ((report.check, each.figure), Miss.of_report(report).name)
        for report in sorted(reports, key=lambda report: report.cpu_s)
        for each in report.misses
        if report.check != CANARY
    )
    sample = set()
    for names in missed.values():
        sample.update(list(dict.fromkeys(names))[:KEPT_MISSES_PER_FIGURE])
    target.mkdir(parents=True, exist_ok=True)
    # A file that is already there may have been given its reason.
    new = [name for name in sorted(sample) if not (target / name).exists()]
    return [Path(shutil.copy(source / name, target)) for name in new]


def is_cheap_to_shrink(report: SeedReport) -> bool:
    """Return whether a check accepts any scenario, and took little time for this one."""
    is_cheap = report.cpu_s * MIN_SHRINKING_STEPS <= TIME_LIMIT_S
    return is_cheap and CHECKS[report.check].takes_any_scenario and SCENARIO in report.inputs


def shrink_miss(miss: Miss) -> Miss:
    """Remove keys from the scenario as long as it misses for the same reasons."""
    smallest = miss

    def still_misses(scenario: Keys) -> bool:
        nonlocal smallest
        with TemporaryDirectory() as folder:
            report = replace(miss, inputs=miss.inputs | {SCENARIO: scenario}).replay(Path(folder))
        candidate = Miss.of_report(report)
        if _identify(candidate) != _identify(miss):
            return False
        smallest = candidate
        return True

    shrink_input(miss.inputs[SCENARIO], still_misses)
    return smallest


def _identify(miss: Miss) -> dict[str, str]:
    """Return the reasons without their numbers. A smaller scenario can miss for another reason."""
    return {figure: re.sub(r"\d[\d.e+-]*", "", why) for figure, why in miss.why.items()}
