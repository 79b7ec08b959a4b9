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
#: Code of a finding about a value that it accepts, but with which no task starts.
FINDING_NO_TASK_STARTS = "no-task-starts"


class FindingLog(list[Finding]):
    """The problems found while reading a stack file, in order."""

    def add(
        self, code: str, location: SourceLocation, detail: Message, fix: Message | None = None
    ) -> None:
        """Record a problem in a stack file and an optional fix."""
        self.append(make_finding(code, location, detail, fix))

    def add_docker_rejection(
        self, location: SourceLocation, detail: Message | str, fix: Message | None = None
    ) -> None:
        """Record the result of `make_docker_rejection`."""
        self.append(make_docker_rejection(location, detail, fix))


def make_docker_rejection(
    location: SourceLocation, detail: Message | str, fix: Message | None = None
) -> Finding:
    """Create a reason why Docker rejects a stack. A string is an error of the Docker CLI."""
    if isinstance(detail, Message):
        return make_finding(FINDING_REFUSED_BY_DOCKER, location, detail, fix, detail.code)
    quoted = message("stack.docker_error", error=detail)
    without_service = re.sub(r"services\.[^. :]+", "", detail)
    return make_finding(FINDING_REFUSED_BY_DOCKER, location, quoted, fix, without_service)
