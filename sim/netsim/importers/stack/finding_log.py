"""Creates and collects the findings about a stack file."""

from __future__ import annotations

from netsim.core.messages import Message, message
from netsim.scenario.findings import (
    FINDING_REFUSED_BY_DOCKER,
    FINDING_WILL_NOT_DEPLOY,
    Finding,
    Severity,
)
from netsim.scenario.yaml_tree import YamlNode

#: A YAML value, or a file name and a line number.
SourceLocation = YamlNode | tuple[str, int]

#: Code of a finding about a setting that `docker stack deploy` accepts but ignores.
FINDING_IGNORED_SETTING = "IGNORED"

#: Findings whose code is not listed are warnings.
_SEVERITY_BY_FINDING_CODE: dict[str, Severity] = {
    **dict.fromkeys(
        (FINDING_REFUSED_BY_DOCKER, FINDING_WILL_NOT_DEPLOY, "HEALTH_OWN_NAME", "NO_NODE"), "error"
    ),
    **dict.fromkeys(
        (
            FINDING_IGNORED_SETTING,
            "ASSUMED",
            "DEVICES",
            "NEEDED_BEFORE",
            "NEEDS_LABEL",
            "OVERRIDDEN",
        ),
        "note",
    ),
}


def make_finding(
    code: str, location: SourceLocation, detail: Message, fix: Message | None = None
) -> Finding:
    """Create a `Finding` about a problem in a stack file. The code determines the severity."""
    file, line = location if isinstance(location, tuple) else (location.file, location.line)
    severity = _SEVERITY_BY_FINDING_CODE.get(code, "warning")
    return Finding(code=code, severity=severity, file=file, line=line, detail=detail, fix=fix)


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
        quoted = message("stack.docker_error", error=detail) if isinstance(detail, str) else detail
        self.add(FINDING_REFUSED_BY_DOCKER, location, quoted, fix)
