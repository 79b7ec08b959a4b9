"""Finds what prevents `docker stack deploy` from deploying a stack or starting its services."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress

from netsim.core.messages import Message, message
from netsim.core.portability import quote_arguments
from netsim.importers.stack.conventions import get_pattern
from netsim.importers.stack.finding_log import make_docker_rejection
from netsim.importers.stack.interpolation import read_dotenv
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.scalars import DOCKER_YAML_DIALECT
from netsim.scenario.findings import (
    FINDING_REFUSED_BY_DOCKER,
    FINDING_WILL_NOT_DEPLOY,
    Finding,
    make_finding,
)
from netsim.scenario.problems import ScenarioError
from netsim.scenario.yaml_tree import parse_yaml

#: An image reference, following Docker's reference grammar.
_IMAGE_REFERENCE_PATTERN = re.compile(
    r"([\w.-]+(:\d+)?/)?[a-z0-9]+([._/-]+[a-z0-9]+)*(:\w[\w.-]{0,127})?(@[\w+.-]+:[0-9a-fA-F]+)?"
)
_SECRET_NAME_PATTERN = re.compile(r"SECRET|PASS|TOKEN|KEY|SALT|CREDENTIAL", re.IGNORECASE)
FINDING_EMPTY_SECRET = "empty-secret"
MAX_BASE_FILE_CANDIDATES = 20


def find_deploy_errors(stack: Stack) -> Iterator[Finding]:
    """Yield the errors that appear only at deployment: invalid image names and missing files."""
    yield from _find_missing_images(stack)
    for name, service in stack.services.items():
        empty = _list_unset_variables(stack, ("services", name, "image"))
        node = service.get_yaml_node_at_path("image")
        if empty and node is not None and not _IMAGE_REFERENCE_PATTERN.fullmatch(service.image):
            detail = message(
                "stack.invalid_image", service=name, image=service.image, variables=empty
            )
            yield make_docker_rejection(node, detail, _suggest_exporting_variables(stack, empty))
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


def _find_missing_images(stack: Stack) -> Iterator[Finding]:
    """Report services without an image, which suggest that the file only overrides another."""
    names = [
        name
        for name, service in stack.services.items()
        if not any(map(service.get_yaml_node_at_path, ("image", "build", "extends")))
    ]
    if names and stack.repository.is_file(stack.files[0]):
        base = _find_base_file(stack, names)
        fix = message("stack_fix.add_base_file", files=base and quote_arguments(base, *stack.files))
        detail = message("stack.missing_image", services=names)
        yield make_docker_rejection(stack.services[names[0]].location, detail, fix)


def _find_base_file(stack: Stack, services: Sequence[str]) -> str | None:
    """Return the shortest-named file next to the stack that has an image for a service."""
    repository = stack.repository
    names = [n for n in repository.list_folder(repository.folder) if n.endswith((".yml", ".yaml"))]
    for name in sorted(names, key=len)[:MAX_BASE_FILE_CANDIDATES]:
        if file := repository.read(os.path.join(stack.folder, name)):
            with suppress(ScenarioError):
                tree = parse_yaml(file.text, file.path, [], dialect=DOCKER_YAML_DIALECT)
                if any(tree.find(("services", each, "image")) for each in services):
                    return file.path
    return None


def merge_missing_variables(stack: Stack, findings: Sequence[Finding]) -> list[Finding]:
    """Replace Docker's errors for required variables by the first, with a fix that lists all."""
    errors = [x for x in findings if "required variable" in str(x.detail.params.get("error"))]
    if not errors:
        return list(findings)
    fix = _suggest_exporting_variables(stack, stack.missing_required_variables)
    first = errors[0].model_copy(update={"remedy": fix})
    return [first if x is errors[0] else x for x in findings if x not in errors[1:]]


def summarize_deploy_errors(stack: Stack, findings: Sequence[Finding]) -> Iterator[Finding]:
    """Combine all reasons why Docker would reject a stack into one summary finding.

    The summary lists what the user must fix before deploying. Nothing is yielded if `findings`
    contains no such reason.
    """
    refused = [finding for finding in findings if finding.code == FINDING_REFUSED_BY_DOCKER]
    if not refused:
        return
    in_images = {
        name
        for service in stack.services
        for name in _list_unset_variables(stack, ("services", service, "image"))
    }
    needed = [
        *stack.missing_required_variables,
        *(name for name in stack.unset_variables if name in in_images),
    ]
    unset = [item for item in refused if item.remedy and item.remedy.code == "stack_fix.export"]
    missing = [item for item in refused if item.detail.code == "stack.missing_file"]
    others = [item for item in refused if item not in unset and item not in missing]
    first = (others or refused)[0]
    detail = message(
        "stack.will_not_deploy",
        export=_suggest_exporting_variables(stack, needed) if unset and needed else None,
        missing_files=list(dict.fromkeys(item.detail.params["path"] for item in missing)),
        line=first.line,
        error=first.detail if others else None,
        fix=first.fix if others else None,
        more=len(others[1:]),
    )
    yield make_finding(FINDING_WILL_NOT_DEPLOY, (refused[0].file, refused[0].line), detail)


def _is_secret(name: str) -> bool:
    is_public = get_pattern("browser_variable").search(name)
    is_setting = get_pattern("secret_setting").search(name)
    return bool(_SECRET_NAME_PATTERN.search(name)) and not (is_public or is_setting)


def find_empty_secrets(stack: Stack) -> Iterator[Finding]:
    """Yield a finding if variables that look like passwords or keys are not set."""
    names = [name for name in stack.unset_variables if _is_secret(name)]
    if names:
        users = [
            name
            for name in stack.services
            if set(names) & set(_list_unset_variables(stack, ("services", name)))
        ]
        detail = message("stack.empty_secrets", variables=names, services=users)
        yield make_finding(
            FINDING_EMPTY_SECRET,
            stack.unset_variables[names[0]],
            detail,
            _suggest_exporting_variables(stack, names),
        )


def _suggest_exporting_variables(stack: Stack, names: Sequence[str]) -> Message:
    """Suggest how to set variables for `docker stack deploy`, which does not read `.env`."""
    dotenv = read_dotenv(stack.folder)
    others = [name for name in names if not dotenv.get(name)]
    return message("stack_fix.export", from_dotenv=len(others) < len(names), variables=others)


def _list_unset_variables(stack: Stack, path: tuple[str, ...]) -> list[str]:
    """Return the unset environment variables that one part of a stack file refers to.

    `path` is the key path of that part, such as `("services", "web")`.
    """
    return [
        name
        for name, places in stack.unset_variable_paths.items()
        if any(place[: len(path)] == path for place in places)
    ]
