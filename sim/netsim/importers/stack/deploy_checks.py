"""Finds what prevents `docker stack deploy` from deploying a stack or starting its services."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress

from netsim.core.messages import Message, message
from netsim.core.portability import quote_arguments
from netsim.importers.repository.links import is_for_development
from netsim.importers.stack.conventions import get_pattern
from netsim.importers.stack.finding_log import make_docker_rejection
from netsim.importers.stack.interpolation import read_dotenv
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import identify_service
from netsim.importers.stack.scalars import DOCKER_YAML_DIALECT
from netsim.importers.stack.service import StackService
from netsim.scenario.findings import (
    FINDING_DROPPED_INPUT,
    FINDING_NOT_CHECKED,
    FINDING_REFUSED_BY_DOCKER,
    FINDING_WILL_NOT_DEPLOY,
    Finding,
    make_finding,
)
from netsim.scenario.problems import PathTuple, ScenarioError
from netsim.scenario.yaml_tree import parse_yaml

MAX_BASE_FILE_CANDIDATES = 20


def find_deploy_errors(stack: Stack) -> Iterator[Finding]:
    """Yield the errors that appear only at deployment: missing images and missing files."""
    yield from _find_missing_images(stack)
    for section in ("configs", "secrets"):
        for name, entry in stack.resources_by_section[section].items():
            file = entry.value.get_child("file")
            if file is None or not isinstance(file.value, str) or stack.is_external(section, name):
                continue
            if not os.path.exists(os.path.join(stack.folder, os.path.expanduser(file.value))):
                detail = message(
                    "stack.missing_file", path=file.value, kind=section[:-1], name=name
                )
                yield make_docker_rejection(file, detail, message("stack_fix.create_file"))


def _list_services_without_image(stack: Stack) -> list[str]:
    if not stack.repository.is_file(stack.files[0]):
        return []
    return [
        name
        for name, service in stack.services.items()
        if not any(map(service.get_yaml_node_at_path, ("image", "build", "extends")))
    ]


def _find_missing_images(stack: Stack) -> Iterator[Finding]:
    """Report services without an image, which suggest that the file only overrides another."""
    if names := _list_services_without_image(stack):
        base = find_base_file(stack)
        fix = message("stack_fix.add_base_file", files=base and quote_arguments(base, *stack.files))
        detail = message("stack.missing_image", services=names)
        yield make_docker_rejection(stack.services[names[0]].location, detail, fix)


def find_base_file(stack: Stack) -> str | None:
    """Return the file that has the images which a stack lacks, if it lacks any.

    That is the one with the shortest name, next to the stack or at the top of its project. A file
    for development is no base.
    """
    services = _list_services_without_image(stack)
    repository = stack.repository
    folders = dict.fromkeys((stack.folder, repository.project)) if services else ()
    paths = [
        os.path.join(folder, name)
        for folder in folders
        for name in repository.list_folder(folder)
        if name.endswith((".yml", ".yaml")) and not is_for_development(name)
    ]
    paths.sort(key=lambda path: len(os.path.basename(path)))
    for path in paths[:MAX_BASE_FILE_CANDIDATES]:
        if file := repository.read(path):
            with suppress(ScenarioError):
                tree = parse_yaml(file.text, file.path, [], dialect=DOCKER_YAML_DIALECT)
                if any(tree.find(("services", each, "image")) for each in services):
                    return file.path
    return None


def separate_unchecked(stack: Stack, findings: Sequence[Finding]) -> list[Finding]:
    """Replace the errors that a variable or a file can resolve by one note on what is missing.

    A checkout lacks what the deployment supplies, so these are no evidence that Docker rejects it.
    """
    curable = [each for each in findings if _is_curable(stack, each)]
    kept = [each for each in findings if each not in curable]
    used = stack.variables
    variables = sorted(used.missing_variables, key=lambda name: not used.missing_variables[name])
    missing = [each for each in curable if each.detail.code == "stack.missing_file"]
    files = list(dict.fromkeys(each.detail.params["path"] for each in missing))
    files = [path for path in files if path]  # An unset variable can be the whole path.
    places = [(each.file, each.line) for each in missing] + list(used.incomplete_lines)
    places += [node.location for node in used.defaulted_variables.values()]
    if not (variables or files or used.defaulted_variables):
        return kept
    defaults = list(used.defaulted_variables)
    detail = message("stack.not_checked", variables=variables, files=files, defaults=defaults)
    fix = _suggest_exporting_variables(stack, variables) if variables else None
    return [*kept, make_finding(FINDING_NOT_CHECKED, min(places), detail, fix)]


def find_dropped_settings(stack: Stack) -> Iterator[Finding]:
    """Find the limits, counts and options of programs that an unset variable has left out."""
    for variable, paths in stack.variables.unset_variable_paths.items():
        for path in paths:
            service = stack.services.get(str(path[1])) if path[0] == "services" else None
            key = service and _name_dropped_setting(stack, service, variable, path[2:])
            if service and key:
                shown = variable if variable in stack.variables.missing_variables else ""
                detail = message(
                    "stack.dropped_setting", service=service.name, key=key, variable=shown
                )
                fix = _suggest_exporting_variables(stack, [shown]) if shown else None
                place = service.node.get_position(path[2:])[:2]
                yield make_finding(FINDING_DROPPED_INPUT, place, detail, fix)


def _name_dropped_setting(
    stack: Stack, service: StackService, variable: str, path: PathTuple
) -> str:
    """Return the scenario key that a variable sets at a path, if it can decide a verdict."""
    key = ".".join(map(str, path)).removeprefix("deploy.")
    if get_pattern("deciding_key").fullmatch(key):
        node = service.node.find(path)  # A later file may have a value for it.
        is_set = node and node.location not in stack.variables.incomplete_lines
        return "" if is_set else key
    reference = rf"[\"']?\$\{{?{variable}\b"
    command = " ".join(node.text for node in service.arguments)
    environment = service.get_mapping_at_path("environment")
    for name, option in identify_service(service).facts.get("options", {}).items():
        flags = (
            re.search(rf"(?<!\S){re.escape(x)}[= ]?{reference}", command)
            for x in option.get("flags", ())
        )
        values = (environment[x].text for x in option.get("variables", ()) if x in environment)
        if any(flags) or any(re.search(reference, text) for text in values):
            return f"software_options.{name}"
    return ""


def _is_curable(stack: Stack, finding: Finding) -> bool:
    if finding.code != FINDING_REFUSED_BY_DOCKER:
        return False
    is_incomplete = (finding.file, finding.line) in stack.variables.incomplete_lines
    return is_incomplete or finding.detail.code == "stack.missing_file"


def summarize_deploy_errors(findings: Sequence[Finding]) -> Iterator[Finding]:
    """Yield one finding with the first reason why Docker would reject a stack, if there is any."""
    refused = [finding for finding in findings if finding.code == FINDING_REFUSED_BY_DOCKER]
    if not refused:
        return
    # Without its base file, an override can have any other error.
    first, *others = sorted(refused, key=lambda each: each.detail.code != "stack.missing_image")
    detail = message("stack.will_not_deploy", error=first.detail, more=len(others))
    yield make_finding(FINDING_WILL_NOT_DEPLOY, (first.file, first.line), detail, first.remedy)


def _suggest_exporting_variables(stack: Stack, names: Sequence[str]) -> Message:
    """Suggest how to set variables for `docker stack deploy`, which does not read `.env`."""
    dotenv = read_dotenv(stack.folder)
    others = [name for name in names if not dotenv.get(name)]
    return message("stack_fix.export", from_dotenv=len(others) < len(names), variables=others)
