"""`x-netsim: {ignore: [CODE, ...]}`, which silences findings in scenarios and stack files."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from netsim.core.grouping import group_by_key
from netsim.core.messages import message
from netsim.scenario.findings import Finding, load_finding_kinds, make_finding
from netsim.scenario.problems import find_closest_name
from netsim.scenario.yaml_tree import YamlNode

NETSIM_EXTENSION_KEY = "x-netsim"
#: The keys with which a stack file names a program that its command does not show.
_SOFTWARE_KEYS = ("software", "software_options", "unmodeled_options", "role", "dockerfile")


class IgnoreRule(NamedTuple):
    """A user's request, from an `x-netsim` `ignore` list, to suppress one kind of warning.

    Attributes:
        code: The code to silence.
        service: The service or container that has the list, or None at the top level.
        lines: The file and line of each setting of that service.
    """

    code: str
    service: str | None = None
    lines: frozenset[tuple[str, int]] = frozenset()


def read_ignore_rules(tree: YamlNode) -> tuple[list[IgnoreRule], list[Finding]]:
    """Read the `x-netsim.ignore` lists, which suppress warnings, from a scenario or stack file.

    Returns the ignore rules, and a finding (a message for the user) for each invalid entry.
    """
    rules = []
    findings = []
    owners = [((), tree), *tree.find_all("services", "*"), *tree.find_all("containers", "*")]
    for path, owner in owners:
        settings = owner.get_child(NETSIM_EXTENSION_KEY)
        if settings is None or settings.value is None:
            continue
        codes = settings.get_child("ignore")
        keys = set(settings.get_children())
        allowed_keys = {"ignore", *_SOFTWARE_KEYS} if path else {"ignore"}
        has_valid_keys = keys and keys <= allowed_keys
        has_valid_codes = codes is None or isinstance(codes.value, list)
        if not (has_valid_keys and has_valid_codes):
            findings.append(
                make_finding("invalid-ignore", settings, message("scenario.ignore_form"))
            )
        lines = frozenset((leaf.file, leaf.line) for _, leaf in owner.iter_leaves() if path)
        for _, item in settings.find_all("ignore", "*"):
            code = str(item.to_python())
            if code in load_finding_kinds():
                rules.append(IgnoreRule(code, str(path[1]) if path else None, lines))
                continue
            closest = find_closest_name(code, load_finding_kinds())
            fix = message("stack_fix.did_you_mean", name=closest) if closest else None
            detail = message("scenario.unknown_code", name=code)
            findings.append(make_finding("invalid-ignore", item, detail, fix))
    return rules, findings


def drop_ignored_findings(
    findings: Iterable[Finding], rules: Sequence[IgnoreRule]
) -> Iterator[Finding]:
    """Yield the findings (warnings and errors) that no `ignore` rule suppresses.

    A service's rule applies to findings about that service, and to findings without a subject that
    point at one of its lines. A finding about several services needs a rule for each of them.
    """
    by_code = group_by_key((rule.code, rule) for rule in rules)
    services_by_code = {code: {rule.service for rule in own} for code, own in by_code.items()}
    for finding in findings:
        matching = by_code.get(finding.code, ())
        services = services_by_code.get(finding.code, set())
        is_ignored_by_service = (
            services.issuperset(finding.subjects)
            if finding.subjects
            else any((finding.file, finding.line) in rule.lines for rule in matching)
        )
        if None not in services and not is_ignored_by_service:
            yield finding
