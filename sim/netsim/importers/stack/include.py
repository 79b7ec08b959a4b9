"""Implements the `stack` key: merges the services and networks of stack files into a scenario."""

from __future__ import annotations

import os
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from netsim.core.grouping import group_by_key
from netsim.core.messages import message
from netsim.importers.stack.assumption_summary import summarize_assumptions
from netsim.importers.stack.call_graph import infer_calls
from netsim.importers.stack.changed_stack import StackChecker, read_written_settings
from netsim.importers.stack.container_facts import iter_container_guesses
from netsim.importers.stack.entry_points import describe_request_path
from netsim.importers.stack.finding_log import FindingLog
from netsim.importers.stack.grpc import mark_grpc_calls
from netsim.importers.stack.interpolation import parse_env_file
from netsim.importers.stack.loader import Stack, parse_stack
from netsim.importers.stack.new_calls import iter_new_calls
from netsim.importers.stack.normalize import (
    get_list_items,
    get_mapping_entries,
    make_entry,
)
from netsim.importers.stack.proxies import list_proxies
from netsim.importers.stack.proxy_calls import apply_proxy_settings, iter_configured_upstreams
from netsim.importers.stack.reimport import read_checksums
from netsim.importers.stack.request_path import find_auxiliary_services
from netsim.importers.stack.several_stacks import combine_stacks
from netsim.importers.stack.translate import StackTranslator
from netsim.scenario.assumptions import EXTERNAL_PROXY_SERVICE_NAME, Assumption, Guess
from netsim.scenario.file_scope import COMMAND_LINE, FileScope
from netsim.scenario.findings import (
    FINDING_DROPPED_INPUT,
    FINDING_STALE_SCENARIO,
    Finding,
    make_finding,
)
from netsim.scenario.ignore_rules import IgnoreRule, read_ignore_rules
from netsim.scenario.key_paths import find_misspelled_name
from netsim.scenario.named_files import split_stack_name
from netsim.scenario.problems import (
    Problem,
    ScenarioError,
    find_closest_name,
    format_key_path,
    format_yaml_value,
)
from netsim.scenario.schema.root import Scenario
from netsim.scenario.stack_checks import StackChecks
from netsim.scenario.substituted import SubstitutedValues
from netsim.scenario.text_files import raise_scenario_error, read_text
from netsim.scenario.upstreams import ConfiguredUpstream
from netsim.scenario.validation.file_kind import read_scenario_or_stack_file
from netsim.scenario.yaml_tree import YamlEntry, YamlNode

#: The findings that do not matter for a service that users never call.
_SINGLE_POINT_CODES = ("single-point.service", "single-point.placement")


@dataclass(frozen=True, slots=True)
class IncludedStackMetadata:
    """The text, findings and guesses collected while merging stack files into a scenario.

    Attributes:
        text: The contents of the stack files, which are part of the scenario's hash.
        findings: The findings in the stack files.
        files: The paths of the stack files.
        source: The path of the scenario.
        ignore_rules: The `x-netsim` rules in the stack files.
        variables: The values that the stack files got from the environment.
        guesses: The discrete values that the importer chose.
        upstreams: The servers in the configuration of the proxies.
        proxies_of_unknown_release: Those whose calls depend on a release that is not named.
        new_calls: The calls that the scenario seems not to know of.
        checks: The checks behind `findings`, for other values than those of the files.
    """

    text: str = ""
    findings: tuple[Finding, ...] = ()
    files: tuple[str, ...] = ()
    source: str = ""
    ignore_rules: tuple[IgnoreRule, ...] = ()
    variables: SubstitutedValues = field(default_factory=SubstitutedValues)
    guesses: tuple[Guess, ...] = ()
    upstreams: tuple[ConfiguredUpstream, ...] = ()
    proxies_of_unknown_release: tuple[str, ...] = ()
    new_calls: tuple[ConfiguredUpstream, ...] = ()
    checks: StackChecks = field(default_factory=StackChecks)

    def update_assumptions(
        self, tree: YamlNode, assumptions: Sequence[Assumption]
    ) -> IncludedStackMetadata:
        """Return a copy with a finding that summarizes the estimates that are still in use.

        `tree` is the scenario's YAML after `--set` options were applied, which can confirm guesses.
        """
        findings = [each for each in self.findings if not self._is_stated(tree, each)]
        if not any(assumption.path[:1] == ("nodes",) for assumption in assumptions):
            # The user has described the nodes, so their labels are known.
            findings = [each for each in findings if each.code != "missing-node-label"]
        if self.files:
            findings += summarize_assumptions(tree, assumptions, self.files, self.source)
        guesses = tuple(each for each in self.guesses if not _is_overridden(tree, each))
        return replace(self, findings=tuple(findings), guesses=guesses)

    def _is_stated(self, tree: YamlNode, finding: Finding) -> bool:
        """Return whether the scenario or an option has the value that a stack file lacks."""
        if finding.code != FINDING_DROPPED_INPUT:
            return False
        keys = str(finding.detail.params["key"]).split(".")
        node = tree.find(("services", *finding.subjects, *keys))
        return node is not None and node.file not in self.files


def _is_overridden(tree: YamlNode, guess: Guess) -> bool:
    node = tree.find(guess.paths[0])
    return node is not None and node.file.startswith("--")


def merge_stack_into_scenario(
    tree: YamlNode, source: str, scope: FileScope, problems: list[Problem]
) -> IncludedStackMetadata:
    """Add the services and networks of a scenario's stack files to its tree.

    Args:
        tree: The scenario. It is modified in place, and its own settings take precedence.
        source: The path of the scenario. Stack files are found relative to it.
        scope: The files that it may name.
        problems: Receives the errors if a stack file cannot be read.
    """
    for _, image in tree.find_all("services", "*", "image"):
        if isinstance(image.value, str):  # A name then replaces only the name of the stack's image.
            image.value = {"name": image.to_entry(image.value)}
    try:
        stack = _read_included_stack(tree, source, scope)
    except ScenarioError as error:
        problems += error.problems
        return IncludedStackMetadata()
    if stack is None:
        return IncludedStackMetadata()
    findings = FindingLog(stack.findings)
    translator = StackTranslator(stack, findings)
    services = translator.translate_services()
    written = read_written_settings(services)
    networks = translator.translate_networks()
    guesses: tuple[Guess, ...] = ()
    for name, service in stack.services.items():
        found = iter_container_guesses(service, translator.names[name])
        guesses += tuple(each for each in found if not tree.find(each.paths[0]))
    own_services = set(get_mapping_entries(tree.get_child("services")))
    is_generated = os.path.abspath(source) in map(os.path.abspath, stack.files)
    text = "" if is_generated else _read_imported_scenario(tree, source)
    _merge_section(tree, "services", services, findings)
    _merge_section(tree, "networks", networks, findings)
    _merge_replica_sets(tree, translator.translate_replica_sets(), services, findings)
    proxies = list_proxies(stack)
    apply_proxy_settings(tree, proxies, translator.names)
    findings += [each for proxy in proxies.values() for each in proxy.findings]
    settings = [str(s[:2]) for proxy in proxies.values() for c in proxy.calls for s in c.settings]
    imported = read_checksums(text)
    for name, entry in get_mapping_entries(tree.get_child("services")).items():
        is_known = name in services or name == EXTERNAL_PROXY_SERVICE_NAME
        close = None if is_known else find_closest_name(name, services)
        if (
            not is_known
            and f"services.{name}" in imported
            and not entry.value.get_child("replicas")
        ):
            detail = message("scenario.removed_service", name=name)
            findings.add(FINDING_STALE_SCENARIO, entry.location, detail)
        elif close:
            detail = message("stack.not_in_stack", service=name)
            fix = message("stack_fix.did_you_mean", name=close)
            finding = make_finding("service-not-in-stack", entry.location, detail, fix)
            is_typo = find_misspelled_name(name, sorted(services.keys() - own_services))
            findings.append(finding if is_typo else finding.with_effect("none"))
    all_rules = [*stack.ignore_rules, *read_ignore_rules(tree)[0]]
    calls = infer_calls(stack)
    checked = replace(stack, ignore_rules=all_rules)
    checker = StackChecker(checked, calls, findings, translator.names, written)
    summary = checker.as_written
    auxiliary = [translator.names[name] for name in find_auxiliary_services(stack, calls)]
    rules = list(stack.ignore_rules)
    # A scenario file has its own workloads, which can call any service.
    if is_generated:
        summary += (describe_request_path(stack, mark_grpc_calls(stack, calls)),)
        rules += [IgnoreRule(code, name) for name in auxiliary for code in _SINGLE_POINT_CODES]
    upstreams = iter_configured_upstreams(proxies, translator.names)
    return IncludedStackMetadata(
        "".join([*(read_text(path, scope) for path in stack.files), *settings]),
        summary,
        stack.files,
        source,
        tuple(rules),
        stack.variables.substituted,
        guesses,
        tuple(each for each in upstreams if each.service not in auxiliary),
        tuple(translator.names[n] for n, each in proxies.items() if n and each.depends_on_release),
        ()
        if is_generated
        else tuple(iter_new_calls(stack, calls, translator.names, text, own_services, tree)),
        checks=StackChecks(checker, checker.as_written),
    )


def _read_imported_scenario(tree: YamlNode, source: str) -> str:
    """Return the text with an import's checksums, which may be in a file that `source` extends."""
    files = (tree.get_position(("stack",))[0], source)
    return next((read_text(file, COMMAND_LINE) for file in files if os.path.isfile(file)), "")


def read_scenario_stack(scenario: Scenario) -> Stack | None:
    """Read the stack that a scenario refers to. Return None if it refers to none."""
    if scenario._tree is None or scenario.source is None:
        return None
    return _read_included_stack(scenario._tree, scenario.source, scenario.file_scope)


def _read_included_stack(tree: YamlNode, source: str, scope: FileScope) -> Stack | None:
    """Read the files that the `stack` key of the scenario at the path `source` names, if any."""
    folder = os.path.dirname(source)
    node = tree.get_child("stack")
    stacks = {name: node.get_child(name) for name in get_mapping_entries(node) if node}
    stacks = stacks or {"": node}
    files = {name: paths for name, each in stacks.items() if (paths := _list_paths(each, folder))}
    env_files = _list_paths(tree.get_child("env_file"), folder)
    return _read_stacks(files, env_files, scope) if files else None


def _read_stacks(
    files_by_stack: dict[str, list[str]], env_files: list[str], scope: FileScope
) -> Stack:
    """Read the files of one or more Docker stacks, and combine them into one `Stack`.

    `files_by_stack` maps each stack's name to its files. A single unnamed stack has the key "".
    The process environment overrides the variables in `env_files`.
    """
    texts = {
        name: [(p, read_scenario_or_stack_file(p, scope)) for p in paths]
        for name, paths in files_by_stack.items()
    }
    variables: dict[str, str] = {}
    for path in env_files:
        variables |= parse_env_file(read_text(path, scope))
    variables |= os.environ
    stacks = {name: parse_stack(each, variables) for name, each in texts.items()}
    stack = stacks[""] if "" in stacks else combine_stacks(stacks)
    stack.env_files = env_files
    return stack


def read_stack_with_env_files(files: list[str], env_files: list[str]) -> Stack:
    """Read stack files, taking variables from the environment and from env files.

    Files that are given as `NAME=FILE` belong to the stack NAME, one of several on the same swarm.

    Raises:
        ScenarioError: A file cannot be read, or only some of the files have a stack name.
    """
    files_by_stack = group_by_key(map(split_stack_name, files))
    if "" in files_by_stack and len(files_by_stack) > 1:
        file = files_by_stack[""][0]
        text = f"other files have a stack name, so this one needs one too, as in NAME={file}"
        raise_scenario_error(file, "MISSING", text)
    return _read_stacks(files_by_stack, env_files, COMMAND_LINE)


def _list_paths(node: YamlNode | None, folder: str) -> list[str]:
    if node is None:
        return []
    names = [item.value for item in get_list_items(node) or [node]]
    return [os.path.join(folder, name) for name in names if isinstance(name, str) and name]


def _merge_replica_sets(
    tree: YamlNode,
    sets: dict[str, dict[str, Any]],
    services: dict[str, YamlEntry],
    findings: FindingLog,
) -> None:
    """Add the replica sets found in stack files (`sets`) to a scenario's YAML tree.

    A set is skipped if the scenario lists one of its members in a set with another name.
    """
    owners = {
        member.value: path[1]
        for path, members in tree.find_all("replica_sets", "*", "members")
        for member in get_list_items(members)
        if isinstance(member.value, str)
    }
    entries = {}
    for name, settings in sets.items():
        if all(owners.get(member, name) == name for member in settings["members"]):
            first = services[settings["members"][0]]
            entries[name] = make_entry(YamlNode(*first.location, first.col, None), settings)
    if entries:
        _merge_section(tree, "replica_sets", entries, findings)


def _merge_section(
    tree: YamlNode, section: str, entries: dict[str, YamlEntry], findings: FindingLog
) -> None:
    assert isinstance(tree.value, dict)
    own = tree.value.get(section)
    if own is None or own.value.value is None:
        tree.value[section] = YamlEntry(1, 1, YamlNode(tree.file, 1, 1, entries))
    elif isinstance(own.value.value, dict):
        merged = _merge_settings(entries, own.value.value, (section,), findings)
        tree.value[section] = own.with_value(merged)


def _merge_settings(
    base: dict[str, YamlEntry],
    own: dict[str, YamlEntry],
    path: tuple[str, ...],
    findings: FindingLog,
) -> dict[str, YamlEntry]:
    """Recursively merge a scenario's own settings (`own`) over those of a stack file (`base`).

    Each stack file value that the scenario changes is reported to `findings`.
    """
    entries = base | own
    for name, entry in own.items():
        first = base.get(name)
        here = (*path, name)
        if first is None:
            continue
        if isinstance(first.value.value, dict) and (
            entry.value.value is None or isinstance(entry.value.value, dict)
        ):
            below = _merge_settings(
                first.value.value, get_mapping_entries(entry.value), here, findings
            )
            entries[name] = entry.with_value(below)
        elif entry.value.is_empty:
            entries[name] = first
        elif first.value.to_python() != entry.value.to_python():
            detail = message(
                "stack.overridden",
                path=format_key_path(here),
                value=format_yaml_value(entry.value.to_python()),
                stack_value=format_yaml_value(first.value.to_python()),
                file=os.path.basename(first.value.file),
                line=first.value.line,
            )
            findings.add("overridden-value", entry.location, detail)
    return entries
