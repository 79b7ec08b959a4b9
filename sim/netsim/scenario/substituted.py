"""Keeps the values of environment variables, which can be secrets, out of error messages."""

from __future__ import annotations

import re
from dataclasses import replace
from typing import Any

from netsim.core.messages import Message
from netsim.scenario.findings import Finding
from netsim.scenario.problems import Problem

#: Shorter text, such as a replica count, also occurs in messages by chance.
MIN_HIDDEN_LENGTH = 4


class SubstitutedValues(dict[tuple[str, int], dict[str, str]]):
    """The names and values of the variables that were substituted, by file and line."""

    def hide_in_problem(self, problem: Problem) -> Problem:
        """Return a problem with `${NAME}` in place of each value on its line."""
        values = self.get((problem.file, problem.line), {})
        text, help = _hide((problem.message, problem.help), values)
        return replace(problem, message=text, help=help)

    def hide_in_finding(self, finding: Finding) -> Finding:
        """Return a finding with `${NAME}` in place of each value on its line."""
        values = self.get((finding.file, finding.line), {})
        detail, fix = _hide((finding.detail, finding.remedy), values)
        return finding.model_copy(update={"detail": detail, "remedy": fix})


def _hide(item: Any, values: dict[str, str]) -> Any:
    if isinstance(item, tuple):
        return tuple(_hide(each, values) for each in item)
    if isinstance(item, Message):
        return Message(code=item.code, params={k: _hide(x, values) for k, x in item.params.items()})
    if not isinstance(item, str):
        return item
    for name, value in values.items():
        # A message can quote one field of a value, or shorten it.
        shortened = [word for word in re.findall(r"(\w+)(?:\.\.\.|…)", item) if word in value]
        candidates = [value, *re.split(r"\W", value), *shortened]
        parts = [each for each in candidates if len(each) >= MIN_HIDDEN_LENGTH]
        if pattern := "|".join(map(re.escape, sorted(parts, key=len, reverse=True))):
            item = re.sub(pattern, f"${{{name}}}", item, flags=re.IGNORECASE)
    return item
