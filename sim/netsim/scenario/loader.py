"""The steps that turn YAML text into a validated `Scenario`."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Callable, Mapping, Sequence
from copy import copy
from dataclasses import replace
from functools import partial
from typing import Any, Literal, Protocol

from pydantic import ValidationError

from netsim.scenario.aliases import resolve_network_aliases
from netsim.scenario.assumed_values import find_incomplete_values, read_assumed_values
from netsim.scenario.assumptions import Assumption, Guess
from netsim.scenario.clients import (
    find_idle_races,
    find_ineffective_schedulers,
    find_misleading_client_defaults,
)
from netsim.scenario.default_network import attach_default_network
from netsim.scenario.file_scope import FileScope
from netsim.scenario.findings import Finding
from netsim.scenario.guesses import list_guesses
from netsim.scenario.hostnames import replace_hostnames_with_node_names
from netsim.scenario.ignore_rules import (
    IgnoreRule,
    drop_ignored_findings,
    read_ignore_rules,
)
from netsim.scenario.inheritance import drop_extensions, merge_base_files
from netsim.scenario.key_paths import apply_overrides
from netsim.scenario.load_factor import (
    compute_load_factor_for_rate,
    scale_scenario_load,
)
from netsim.scenario.load_series import inline_csv_rates
from netsim.scenario.missing_inputs import find_missing_inputs
from netsim.scenario.named_files import check_named_files, iter_named_files
from netsim.scenario.node_selectors import resolve_node_selectors
from netsim.scenario.not_modeled import find_unmodeled_features
from netsim.scenario.overrides import Overrides
from netsim.scenario.pings import find_rejected_pings
from netsim.scenario.problems import Problem, ScenarioError, format_yaml_value
from netsim.scenario.proxy_sizes import inherit_proxy_sizes
from netsim.scenario.queues import find_delivery_risks, point_publish_calls_at_brokers
from netsim.scenario.replace import replace_values
from netsim.scenario.replica_sets import (
    find_calls_that_bypass_replica_sets,
    find_unused_sentinels,
    resolve_replica_set_targets,
)
from netsim.scenario.sanitize import sanitize_strings
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.types import NAME_REGEX
from netsim.scenario.server_timeouts import apply_server_timeouts, find_server_timeouts
from netsim.scenario.software_presets import apply_presets
from netsim.scenario.stack_checks import StackChecks
from netsim.scenario.substituted import SubstitutedValues
from netsim.scenario.target_names import resolve_loopback_targets, resolve_node_port_targets
from netsim.scenario.text_files import decode_text
from netsim.scenario.upstreams import (
    ConfiguredUpstream,
    find_missing_calls,
    find_uncalled_upstreams,
)
from netsim.scenario.validation.collector import DriverCheckerFactory
from netsim.scenario.validation.partial import (
    UNKNOWN_NAME_ERROR_CODES,
    build_scenario_without_invalid_values,
)
from netsim.scenario.validation.schema_errors import translate_schema_errors
from netsim.scenario.validation.validate import validate_scenario
from netsim.scenario.version_text import keep_version_text
from netsim.scenario.yaml_tree import YamlEntry, YamlNode, parse_yaml

MAX_REPORTED_PROBLEMS = 100
#: The keys that name other files. Their overrides are applied before those files are read.
KEYS_NAMING_INCLUDED_FILES = ("stack", "env_file")
#: The keys that list scheduled events.
EventListKey = Literal["faults", "operations"]


class IncludedStack(Protocol):
    """The result of merging stack files into a scenario's tree."""

    @property
    def text(self) -> str:
        """The text of the stack files, which is part of the scenario's hash."""

    @property
    def findings(self) -> tuple[Finding, ...]:
        """The findings about the stack files."""

    @property
    def checks(self) -> StackChecks:
        """The checks behind those findings."""

    @property
    def upstreams(self) -> tuple[ConfiguredUpstream, ...]:
        """The servers in the configuration of the stack's proxies."""

    @property
    def new_calls(self) -> tuple[ConfiguredUpstream, ...]:
        """The calls in the stack files that the scenario's author seems not to have seen."""

    @property
    def proxies_of_unknown_release(self) -> tuple[str, ...]:
        """The proxies whose calls depend on a release that their image does not name."""

    @property
    def ignore_rules(self) -> tuple[IgnoreRule, ...]:
        """The `x-netsim` rules in the stack files."""

    @property
    def guesses(self) -> tuple[Guess, ...]:
        """The discrete values that the importer chose."""

    @property
    def variables(self) -> SubstitutedValues:
        """The values that the stack files got from the environment."""

    def update_assumptions(
        self, tree: YamlNode, assumptions: Sequence[Assumption]
    ) -> IncludedStack:
        """Return a copy whose findings and guesses reflect what is still assumed.

        `tree` is the scenario's YAML after `--set` options were applied, which can confirm guesses.
        """


#: Merges stack files into a tree, given the scenario's path, file scope and problems.
IncludeStackCallback = Callable[[YamlNode, str, FileScope, list[Problem]], IncludedStack | None]


def parse_scenario(
    text: str,
    file: str = "<text>",
    overrides: Mapping[str, object] | Overrides | None = None,
    *,
    driver_checks: DriverCheckerFactory,
    include: IncludeStackCallback | None = None,
    source: str | None = None,
    given_files: Sequence[str] = (),
) -> Scenario:
    """Parse and validate a scenario. Most code calls `analysis.inputs.loading.loads` instead.

    Args:
        text: The scenario in YAML.
        file: The file name to show in problems.
        overrides: New values by key path.
        driver_checks: The checks that depend on network drivers.
        include: Resolves the `stack` key. If None, stack files are not read.
        source: The path that the text was read from, if any.
        given_files: The files on the command line, which the text may name wherever they are.

    Returns:
        The validated scenario.

    Raises:
        ScenarioError: The scenario is invalid. The exception lists every problem.
    """
    problems: list[Problem] = []
    text = decode_text(text.encode("utf-8", "surrogatepass"), file)
    tree = parse_yaml(text, file, problems)
    drop_extensions(tree)
    overrides = Overrides.coerce(overrides).convert_to_yaml(problems)
    apply_overrides(tree, overrides.filter_by_top_key(("extends",)), problems)
    scope = FileScope(None if source is None else os.path.dirname(source), tuple(given_files))
    confine = partial(_confine_named_files, tree, overrides, problems)
    scope = confine(scope, ("extends",))
    inherited = merge_base_files(tree, source, scope, problems)
    apply_overrides(tree, overrides.filter_by_top_key(KEYS_NAMING_INCLUDED_FILES), problems)
    scope = confine(scope, *((key,) for key in KEYS_NAMING_INCLUDED_FILES))
    stack = include(tree, source or file, scope, problems) if include else None
    inherited.remove_again(tree)
    _name_after_file(tree, source)
    written = tree.with_value(copy(tree.value))
    applied = ("extends", *KEYS_NAMING_INCLUDED_FILES)
    apply_overrides(tree, overrides.filter_by_top_key(applied, invert=True), problems)
    assumptions, guesses = read_assumed_values(tree, written, problems)
    has_assumed_load = any(each.is_load for each in assumptions)
    if overrides.load_rps is not None:
        assumptions = tuple(each for each in assumptions if not each.is_load)
    stack = stack and stack.update_assumptions(tree, assumptions)
    scope = confine(scope, ("nodes", "*", "profile"), ("load", "*", "rate"))
    csv_text, speeds = inline_csv_rates(tree, scope, problems)
    replace_hostnames_with_node_names(tree)
    tree = keep_version_text(tree)

    scenario = _build_scenario(tree, driver_checks, problems)
    if scenario is None or problems:
        problems = list(map(stack.variables.hide_in_problem, problems)) if stack else problems
        raise ScenarioError(_sort_problems(problems, file))
    scenario._tree, scenario._source, scenario._file_scope = tree, source, scope
    scenario._base_files = tuple(inherited.texts)
    scenario = apply_server_timeouts(apply_presets(resolve_node_port_targets(scenario)))
    scenario = inherit_proxy_sizes(replace_values(scenario, speeds))
    scenario = scenario.with_workloads({k: x.fit_pool_to_rate() for k, x in scenario.load.items()})

    text += "".join(inherited.texts.values())
    all_text = text + (stack.text if stack else "") + csv_text + overrides.format_for_hash()
    scenario._sha256 = hashlib.sha256(all_text.encode("utf-8", "surrogatepass")).hexdigest()
    # scale_scenario_load records the factor.
    scenario._overrides = replace(overrides, load=1.0, load_rps=None)
    scenario._assumptions = assumptions
    rules, findings = read_ignore_rules(tree)
    findings += [
        *find_incomplete_values(tree, assumptions),
        *find_missing_inputs(scenario),
        *find_unmodeled_features(scenario),
        *find_delivery_risks(scenario),
        *scenario.findings,
        *find_calls_that_bypass_replica_sets(scenario),
        *find_unused_sentinels(scenario),
        *find_misleading_client_defaults(scenario),
        *find_idle_races(scenario),
        *find_rejected_pings(scenario),
        *find_server_timeouts(scenario),
        *find_ineffective_schedulers(scenario),
    ]
    if stack or scenario.assumed:
        imported = stack.guesses if stack else ()
        scenario._guesses = list_guesses(scenario, (*guesses, *imported))
    if stack is not None:
        uncalled = find_uncalled_upstreams(scenario, stack.upstreams)
        rules = [*stack.ignore_rules, *rules]
        scenario._stack_checks = stack.checks.for_values_of(scenario)
        scenario._proxies_of_unknown_release = stack.proxies_of_unknown_release
        findings = [
            *find_missing_calls(scenario, stack.new_calls),
            *uncalled,
            *stack.checks.update(scenario, stack.findings),
            *findings,
        ]
    scenario._ignore_rules = tuple(rules)
    scenario._findings = tuple(drop_ignored_findings(dict.fromkeys(findings), rules))
    if has_assumed_load and overrides.load_rps is not None:
        scenario._assumed_load_rps = 1 / compute_load_factor_for_rate(scenario, 1)
    scenario = _apply_load(scenario, overrides)
    if has_assumed_load and overrides.load == 1:
        scenario._stated_load_rps = overrides.load_rps
    return scenario


def _name_after_file(tree: YamlNode, source: str | None) -> None:
    """Give a scenario that has no `name` that of its file, if that is a valid one."""
    name = os.path.basename(source or "").partition(".")[0]
    if NAME_REGEX.fullmatch(name) and isinstance(tree.value, dict):
        tree.value.setdefault("name", tree.to_entry(name))


def _apply_load(scenario: Scenario, overrides: Overrides) -> Scenario:
    factor = overrides.load
    if overrides.load_rps is not None:
        factor *= compute_load_factor_for_rate(scenario, overrides.load_rps)
    return scenario if factor == 1 else scale_scenario_load(scenario, factor)


def _confine_named_files(
    tree: YamlNode,
    overrides: Overrides,
    problems: list[Problem],
    scope: FileScope,
    *patterns: tuple[str, ...],
) -> FileScope:
    """Add the files that options name to `scope`. Raise `ScenarioError` for others outside it."""
    options = {f"--add {path}" for path in overrides.add if path not in overrides.from_file}
    options |= {f"--set {path}" for path in overrides.set if path not in overrides.from_file}
    named = iter_named_files(tree, scope.folder or "", *patterns)
    given = (path for _, node, path in named if node.file in options and not scope.contains(path))
    scope = scope._replace(given=(*scope.given, *given))
    if refused := list(check_named_files(tree, scope, *patterns)):
        raise ScenarioError([*problems, *refused])
    return scope


def override_input(scenario: Scenario, values: Mapping[str, str]) -> Scenario:
    """Return a copy whose input has further `--set` options. Its values are not loaded again."""
    changed = scenario.model_copy()
    tree = scenario._tree
    if tree and isinstance(tree.value, dict):
        changed._tree = replace(tree, value=tree.value.copy())
        apply_overrides(changed._tree, Overrides(values), [])
    return changed


def parse_input(scenario: Scenario, driver_checks: DriverCheckerFactory) -> Scenario | None:
    """Return the values that a scenario's input and the presets give, or None if it is invalid."""
    problems: list[Problem] = []
    built = scenario._tree and _build_scenario(scenario._tree, driver_checks, problems)
    if not built or problems:
        return None
    built._tree = scenario._tree
    built._source, built._base_files = scenario.source, scenario.base_files
    return apply_server_timeouts(apply_presets(resolve_node_port_targets(built)))


def add_event(
    scenario: Scenario,
    key: EventListKey,
    entry: Mapping[str, object],
    origin: str,
    driver_checks: DriverCheckerFactory,
) -> Scenario:
    """Return a copy of a loaded scenario with one more fault or operation at the end of its list.

    Args:
        scenario: The scenario.
        key: The list to extend.
        entry: The fault or operation, written as in a scenario file.
        origin: The name to show in problems in place of a file name.
        driver_checks: The checks that depend on network drivers.

    Raises:
        ScenarioError: The entry is invalid, or the scenario cannot be simulated with it.
    """
    problems: list[Problem] = []
    assert scenario._tree is not None
    assert isinstance(scenario._tree.value, dict)
    text = Overrides({key: [entry]}).convert_to_yaml(problems).set.get(key, "[]")
    events = parse_yaml(str(text), origin, problems)
    assert isinstance(events.value, list)
    if (earlier := scenario._tree.get_child(key)) is not None:
        events.value[:0] = earlier.get_children().values()
    tree = replace(scenario._tree, value={**scenario._tree.value, key: YamlEntry(0, 0, events)})
    replace_hostnames_with_node_names(tree)
    validated = _build_scenario(tree, driver_checks, problems)
    if validated is None or problems:
        raise ScenarioError(
            [
                replace(p, file=origin, line=0, col=0) if p.file in (origin, f"--set {key}") else p
                for p in problems
            ]
        )
    extended = scenario.model_copy(
        update={key: (*getattr(scenario, key), getattr(validated, key)[-1])}
    )
    extended._tree = tree
    extended._sha256 = hashlib.sha256(f"{scenario.sha256}\n{key}: {text}".encode()).hexdigest()
    return extended


def _build_scenario(
    tree: YamlNode, driver_checks: DriverCheckerFactory, problems: list[Problem]
) -> Scenario | None:
    """Validate a YAML tree and convert it to a `Scenario` with all references resolved.

    Errors are appended to `problems`. The result must not be used if there are any.
    """
    if not isinstance(tree.value, dict):
        text = f"expected a mapping of keys, got {format_yaml_value(tree.to_python())}"
        help = 'a scenario starts with "netsim: 1"; run "netsim init" to create one'
        problems.append(tree.create_problem((), "WRONG_TYPE", text, help))
        return None
    plain: Any = tree.to_python()
    data = {k: v if k == "description" else sanitize_strings(v) for k, v in plain.items()}
    scenario: Scenario | None
    try:
        scenario = Scenario.model_validate(data)
        is_partial = False
    except ValidationError as error:
        problems += translate_schema_errors(tree, error)
        scenario = build_scenario_without_invalid_values(tree)
        is_partial = True
    if scenario is None:
        return None
    if scenario.warmup is None:
        scenario = scenario.model_copy(update={"warmup": scenario.warmup_ps})
        scenario.model_fields_set.discard("warmup")  # Unlike an explicit one, it may be shortened.
    scenario, alias_problems = resolve_network_aliases(
        resolve_replica_set_targets(point_publish_calls_at_brokers(scenario)), tree, driver_checks
    )
    scenario = attach_default_network(resolve_loopback_targets(resolve_node_selectors(scenario)))
    for batch in (alias_problems, validate_scenario(scenario, tree, driver_checks)):
        # A problem at a position that an earlier step reported is usually just a consequence.
        reported = {(problem.file, problem.line, problem.col) for problem in problems}
        problems += [
            problem
            for problem in batch
            if (problem.file, problem.line, problem.col) not in reported
            and (not is_partial or problem.code in UNKNOWN_NAME_ERROR_CODES)
        ]
    return scenario


def _sort_problems(problems: list[Problem], file: str) -> list[Problem]:
    """Sort problems by position, remove duplicates and limit their number."""
    unique = sorted(dict.fromkeys(problems), key=lambda p: (p.file != file, p.line, p.col))
    if (hidden := len(unique) - MAX_REPORTED_PROBLEMS) > 0:
        unique[-hidden:] = [Problem(file, 0, 0, "MORE", "", f"{hidden} more not shown")]
    return unique
