"""Loading of scenarios and stack files.

The `scenario` package cannot import the stack importer or the network drivers. This module joins
the three into the loader that everything else uses.
"""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from netsim.core.errors import DerivedScenarioError
from netsim.network.drivers.validation import NetworkDriverValidator
from netsim.scenario.cluster_options import ClusterOptions
from netsim.scenario.file_scope import FileScope
from netsim.scenario.loader import IncludedStack, parse_scenario
from netsim.scenario.measurement_fit import has_measured_limits, select_facts
from netsim.scenario.named_files import split_stack_name
from netsim.scenario.overrides import Overrides
from netsim.scenario.problems import Problem, ScenarioError
from netsim.scenario.schema.root import Scenario
from netsim.scenario.service_loads import resolve_service_loads
from netsim.scenario.validation.file_kind import (
    detect_file_kind,
    read_scenario_or_stack_file,
    reject_non_scenario_file,
)
from netsim.scenario.yaml_tree import YamlNode, parse_yaml

if TYPE_CHECKING:
    from netsim.importers.stack.importer import ImportedStack
    from netsim.importers.stack.loader import Stack

#: The path of a scenario or stack file, or the paths of several stack files to merge.
InputFiles = str | os.PathLike[str] | Sequence[str | os.PathLike[str]]


def list_input_files(files: InputFiles) -> list[str]:
    """Return one or several paths as a list of strings."""
    if isinstance(files, (str, os.PathLike)):
        return [os.fspath(files)]
    return [os.fspath(each) for each in files]


def load(path: InputFiles, overrides: Mapping[str, object] | Overrides | None = None) -> Scenario:
    """Read and validate a scenario file or a Docker stack file.

    A file with `services` but without `netsim: 1` or `nodes` is read as a stack file. Its nodes,
    load and CPU times are then assumed. A scenario with `measured` response times is simulated
    briefly, to fit its assumed waits to any given CPU times and to find contradictions.

    Args:
        path: The file to read, or a list of stack files. These are merged in order, as by
            `docker stack deploy -c A -c B`. For several stacks, write each as `NAME=FILE`.
        overrides: New values by key path, as with `--set`. A value is a number, a boolean, a list,
            a mapping or a string of YAML such as `"200/s"`; None removes the key. Pass `Overrides`
            to also add new entries, to change the load, or to give a stack file its nodes.

    Returns:
        The validated scenario, with defaults and software presets applied.

    Raises:
        ScenarioError: The file cannot be read or is invalid. The exception lists every problem.
        DerivedScenarioError: netsim has made an invalid scenario of a stack file. This is a bug.

    Example:
        >>> import netsim
        >>> scenario = netsim.load("scenarios/quickstart.yaml", {"services.web.replicas": 8})
        >>> scenario.services["web"].replicas
        8
    """
    scenario = load_as_written(path, overrides)
    if not has_measured_limits(scenario):
        return scenario
    # Imported here because other scenarios are loaded without simulating them.
    from netsim.analysis.inputs.measured_fit import fit_to_measurements

    options = Overrides.coerce(overrides)
    try:
        written = load_as_written(path, select_facts(None, options))
        measured = load_as_written(path, select_facts(written, options))
    except ScenarioError:  # Only the options make the file valid.
        measured = scenario
    return fit_to_measurements(measured).apply_to(scenario)


def load_as_written(
    path: InputFiles, overrides: Mapping[str, object] | Overrides | None = None
) -> Scenario:
    """Load a scenario as `load` does, but without simulating it against its measurements."""
    arguments = list_input_files(path)
    files = [split_stack_name(each)[1] for each in arguments]
    if len(files) != 1 or files != arguments:
        _require_stack_files(files)
    file = files[0]
    text = read_scenario_or_stack_file(file)
    kind = detect_file_kind(text)
    if kind != "scenario" and (files[1:] or kind == "stack"):
        scenario = _load_stack_files(arguments, files, Overrides.coerce(overrides))
    else:
        if kind != "scenario":
            reject_non_scenario_file(text, file)
        elif Overrides.coerce(overrides).nodes is not None:
            problem = f"{file} is a scenario, which lists its own nodes"
            help = "use --set nodes.GROUP.count=N and --set nodes.GROUP.cores=N"
            raise ScenarioError([Problem("--nodes", 0, 0, "BAD_VALUE", "", problem, help)])
        scenario = loads(text, file, overrides, source=file, given_files=files)
    scenario._input_files = tuple(arguments)
    return scenario


def _load_stack_files(arguments: list[str], files: list[str], overrides: Overrides) -> Scenario:
    """Import stack files, and load their scenario. `files` are the `arguments` without names.

    If an option turns a service on or off, the calls are those of files that say the same.
    """
    # Imported here because plain scenarios should not pay for importing them.
    from netsim.importers.stack.entry_points import describe_request_path
    from netsim.importers.stack.importer import import_parsed_stack, import_stack

    imported = import_stack(*arguments, nodes=overrides.nodes)
    switched = _switch_by_replica_options(imported, files, overrides)
    if switched is None:
        return _load_imported_stack(imported, files, overrides)
    imported = import_parsed_stack(switched, ClusterOptions.parse(overrides.nodes))
    scenario = _load_imported_stack(imported, files, overrides)
    # The scenario's own note on the path describes the files as they are written.
    path = describe_request_path(switched, imported.service_calls)
    scenario._findings = tuple(path if x.code == path.code else x for x in scenario._findings)
    return scenario


def _switch_by_replica_options(
    imported: ImportedStack, files: list[str], overrides: Overrides
) -> Stack | None:
    """Return the stack in which the options for replicas alone turn services on or off, if any."""
    from netsim.importers.stack.changed_stack import turn_services_on_and_off

    replicas = {path: value for path, value in overrides.set.items() if path.endswith(".replicas")}
    if not replicas:
        return None
    try:
        written = _load_imported_stack(imported, files, Overrides())
        scenario = _load_imported_stack(imported, files, Overrides(replicas))
    except ScenarioError:
        return None
    return turn_services_on_and_off(imported.stack, imported.names, written, scenario)


def _load_imported_stack(
    imported: ImportedStack, files: list[str], overrides: Overrides
) -> Scenario:
    from netsim.analysis.inputs.guessed_calls import remove_invalid_calls

    name = f"scenario generated from {files[0]}"

    def load_import() -> Scenario:
        text = imported.to_plain_yaml(imported.stack.folder)
        return loads(text, name, overrides, source=files[0], given_files=files)

    try:
        try:
            scenario = load_import()
        except ScenarioError:
            if not remove_invalid_calls(imported, loads):
                raise
            scenario = load_import()
    except ScenarioError as error:
        is_changed = overrides != Overrides()
        if all(_is_derived(x, files, name, is_changed=is_changed) for x in error.problems):
            raise DerivedScenarioError(str(error)) from error
        raise
    scenario._findings += tuple(imported.draft.findings)
    return scenario


def find_complete_later_file(files: InputFiles) -> str | None:
    """Return a file that is merged into an earlier one, although it looks like a separate stack.

    An override file seldom gives every service an image. Errors are left to `load`.
    """
    _, *later = list_input_files(files) or [""]
    for file in later:
        from netsim.importers.stack.scalars import DOCKER_YAML_DIALECT

        with suppress(ScenarioError):
            text = read_scenario_or_stack_file(file)
            services = parse_yaml(text, file, [], dialect=DOCKER_YAML_DIALECT).find_all(
                "services", "*"
            )
            has_images = [node.get_child("image") is not None for _, node in services]
            if has_images[1:] and all(has_images):
                return file
    return None


def _is_derived(
    problem: Problem, files: Sequence[str], generated: str, *, is_changed: bool
) -> bool:
    """Return whether a problem is certainly in a value that the stack importer wrote.

    Args:
        problem: A problem of the scenario for some stack files.
        files: Those files. Translated values have their positions, but so do the user's own.
        generated: The name of the text that the importer generated.
        is_changed: Whether there are options, which can make that text invalid.
    """
    if problem.file == generated:
        return not is_changed
    return problem.file in files and "software_options" in problem.path.split(".")[2:3]


def _require_stack_files(files: Sequence[str]) -> None:
    """Raise `ScenarioError` if there is no file, or if any is unreadable or a scenario."""
    problems = [] if files else [Problem("<files>", 0, 0, "MISSING", "", "no file was given")]
    for file in files:
        try:
            if detect_file_kind(read_scenario_or_stack_file(file)) == "scenario":
                text = "this is a scenario, and only stack files can be merged"
                help = 'pass it alone, and list the stack files in it: "stack: [A, B]"'
                problems.append(Problem(file, 0, 0, "BAD_VALUE", "", text, help))
        except ScenarioError as error:
            problems += error.problems
    if problems:
        raise ScenarioError(problems)


def loads(
    text: str,
    file: str = "<text>",
    overrides: Mapping[str, object] | Overrides | None = None,
    *,
    source: str | None = None,
    given_files: Sequence[str] = (),
) -> Scenario:
    """Read and validate a scenario from a string.

    Args:
        text: The scenario in YAML.
        file: The file name to show in problems.
        overrides: New values by key path; see `load`.
        source: The path that the text was read from, if any. Stack files are relative to it.
        given_files: Files that the text may name although they are outside its repository.

    Returns:
        The validated scenario.

    Raises:
        ScenarioError: The scenario is invalid.
    """
    parse = partial(
        parse_scenario,
        text,
        file,
        source=source,
        given_files=given_files,
        driver_checks=NetworkDriverValidator,
        include=_merge_stack_files,
    )
    changes = Overrides.coerce(overrides)
    if changes.service_rps:
        changes = resolve_service_loads(parse, changes)
    return parse(changes)


def _merge_stack_files(
    tree: YamlNode, source: str, scope: FileScope, problems: list[Problem]
) -> IncludedStack | None:
    """Merge the Docker stack files that a scenario includes into the scenario's YAML tree.

    Return None if the scenario includes no stack file.
    """
    if tree.get_child("stack") is None:
        return None
    from netsim.importers.stack.include import merge_stack_into_scenario

    return merge_stack_into_scenario(tree, source, scope, problems)
