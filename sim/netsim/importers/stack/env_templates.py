"""Reads templates such as `.env.example`, which show the variables that are not committed.

Their values are only evidence for calls. They never become settings, and are never shown.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from pathlib import Path

from netsim.importers.repository.files import Repository
from netsim.importers.stack.conventions import get_pattern, is_named_like
from netsim.importers.stack.interpolation import iter_assignments
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.normalize import get_list_items
from netsim.importers.stack.service import StackService
from netsim.scenario.yaml_tree import YamlNode


def iter_template_variables(
    stack: Stack, service: StackService, *, is_unconfigured: bool
) -> Iterator[tuple[str, YamlNode]]:
    """Yield the name and example value of the variables that a service gets at deployment.

    These are the variables of its missing env files, and those that the stack file refers to but
    that are not set. If the stack file names none of the service's callees (`is_unconfigured`),
    an image that the repository builds is taken to contain the project's `.env`.
    """
    stack = stack.origins.get(service.name, stack)
    repository = stack.repository
    environment = service.get_mapping_at_path("environment")
    shared = _read_template(repository, os.path.join(stack.folder, ".env"))
    shared = shared or _read_template(repository, os.path.join(repository.project, ".env"))
    # A template for the whole project lists the backend's data stores.
    fallback = {} if is_named_like("frontend", service) else shared
    variables: dict[str, YamlNode] = {}
    if files := service.get_yaml_node_at_path("env_file"):
        for item in get_list_items(files) or [files]:
            path = os.path.join(stack.folder, str(item.value))
            if not os.path.exists(path):
                own = _read_template(repository, path)
                variables |= own if own and own != shared else fallback
    elif is_unconfigured:
        path = os.path.join(repository.project, service.name, ".env")
        # Variables that the stack file substitutes are meant only for the places that name them.
        is_for_stack = any(
            path[2:3] == ("environment",) and path[1] == service.name
            for name in shared
            for path in stack.variables.unset_variable_paths.get(name, ())
        )
        is_apart = is_for_stack or not service.build or _copies_only_subfolders(repository, service)
        variables |= _read_template(repository, path) or ({} if is_apart else fallback)
    variables = {key: node for key, node in variables.items() if key not in environment}
    for key, node in shared.items():
        uses = (path[:2] for path in stack.variables.unset_variable_paths.get(key, ()))
        if ("services", service.name) in uses or (
            key in environment and not environment[key].value
        ):
            variables[key] = node
    yield from (
        each for each in variables.items() if not get_pattern("browser_variable").search(each[0])
    )


def _copies_only_subfolders(repository: Repository, service: StackService) -> bool:
    """Return whether a service's Dockerfile shows that its image lacks the project's `.env`."""
    sources = [os.path.abspath(each.source) for each in service.files.layers if each.source]
    return bool(service.built_image and sources) and not any(
        ".env" in os.path.basename(each)
        or Path(os.path.abspath(repository.folder)).is_relative_to(each)
        for each in sources
    )


def _read_template(repository: Repository, env_file: str) -> dict[str, YamlNode]:
    """Read the template of an env file, or else the most likely template in its directory."""
    folder, wanted = os.path.split(env_file)
    ranked = []
    for name in repository.list_folder(folder or "."):
        stem = get_pattern("env_template").sub("", name)
        is_template = stem != name
        if is_template and (stem == wanted or "env" in re.split("[._-]", stem)):
            ranked.append((stem != wanted, "prod" not in stem, len(name), name))
    file = repository.read(os.path.join(folder, min(ranked)[-1])) if ranked else None
    if file is None:
        return {}
    return {
        key: YamlNode(file.path, n, 1, text[:1000]) for n, key, text in iter_assignments(file.text)
    }
