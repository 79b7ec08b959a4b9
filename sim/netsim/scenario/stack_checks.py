"""Keeps the findings about stack files true for the scenario that is simulated.

A scenario, an option, a sweep or a step of a search can change what the files say. The checks of
the files then run again, with the scenario's values in their place.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any, Protocol

from netsim.scenario.findings import Finding
from netsim.scenario.ignore_rules import IgnoreRule, drop_ignored_findings


class CheckedScenario(Protocol):
    """What this module needs of a scenario, which itself holds its checks."""

    @property
    def ignore_rules(self) -> Sequence[IgnoreRule]:
        """The findings that the user has silenced."""


@dataclass(frozen=True, slots=True)
class StackChecks:
    """The checks of a scenario's stack files.

    Attributes:
        check: Returns their findings for a scenario. None if there are no files.
        included: The result of `check` that the scenario's own findings contain.
    """

    check: Callable[[Any], tuple[Finding, ...]] | None = field(default=None, compare=False)
    included: tuple[Finding, ...] = field(default=(), compare=False)

    def __reduce__(self) -> tuple[type[StackChecks], tuple[()]]:
        """Leave the files and the environment behind. A worker only simulates its scenario."""
        return StackChecks, ()

    def for_values_of(self, scenario: CheckedScenario) -> StackChecks:
        """Return the checks for findings that `update` has given for a scenario."""
        return StackChecks(self.check, self.check(scenario)) if self.check else self

    def update(self, scenario: CheckedScenario, findings: Sequence[Finding]) -> Sequence[Finding]:
        """Return the findings that contain `included`, as they are for this scenario."""
        current = self.for_values_of(scenario).included
        if current is self.included:
            return findings
        earlier = set(self.included)
        settled = earlier.difference(findings)
        kept = (each for each in current if each not in settled)
        others = (each for each in findings if each not in earlier)
        return [*drop_ignored_findings(kept, scenario.ignore_rules), *others]
