"""Collects the findings about a stack file."""

from __future__ import annotations

import re

from netsim.core.messages import Message, message
from netsim.scenario.findings import (
    FINDING_REFUSED_BY_DOCKER,
    Finding,
    SourceLocation,
    make_finding,
)

#: Code of a finding about a setting that `docker stack deploy` accepts but ignores.
FINDING_IGNORED_SETTING = "ignored-setting"


class FindingLog(list[Finding]):
    """The problems found while reading a stack file, in order and without duplicates."""

    def add(
        self, code: str, location: SourceLocation, detail: Message, fix: Message | None = None
    ) -> None:
        """Record a problem in a stack file and an optional fix. Duplicates are ignored."""
        finding = make_finding(code, location, detail, fix)
        if finding not in self:
            self.append(finding)

    def add_docker_rejection(
        self, location: SourceLocation, detail: Message | str, fix: Message | None = None
    ) -> None:
        """Record a reason why Docker rejects the stack.

        Args:
            location: Where the problem is.
            detail: What is wrong. A string is an error that is quoted from the Docker CLI.
            fix: What to do about it.
        """
        finding = make_docker_rejection(location, detail, fix)
        if finding not in self:
            self.append(finding)


def make_docker_rejection(
    location: SourceLocation, detail: Message | str, fix: Message | None = None
) -> Finding:
    """Create a reason why Docker rejects a stack. A string is an error of the Docker CLI."""
    if isinstance(detail, Message):
        return make_finding(FINDING_REFUSED_BY_DOCKER, location, detail, fix, detail.code)
    quoted = message("stack.docker_error", error=detail)
    without_service = re.sub(r"services\.[^. :]+", "", detail)
    return make_finding(FINDING_REFUSED_BY_DOCKER, location, quoted, fix, without_service)
