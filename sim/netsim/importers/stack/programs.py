"""Identifies the program of a stack's service, and reads the program's options."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from contextlib import suppress

from netsim.importers.command_line import CommandLine, ProgramOptions
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.normalize import get_list_items
from netsim.importers.stack.scalars import format_scalar
from netsim.importers.stack.service import StackService
from netsim.scenario.ignore_rules import NETSIM_EXTENSION_KEY
from netsim.scenario.problems import ScenarioError
from netsim.scenario.programs import Program, identify_program
from netsim.scenario.schema.software import DISABLED_PRESET_NAME, list_presets
from netsim.scenario.yaml_tree import read_text

#: Only this many characters of a configuration file are searched.
MAX_CONFIG_FILE_CHARS = 500_000
MAX_CONFIG_FILES_PER_DIRECTORY = 50
_CONFIG_FILE_NAME_PATTERN = re.compile(
    r"\.(conf|cfg|cnf|ya?ml|json|toml|ini|properties|env|tmpl|template|xml|js|hcl)$"
    r"|Caddyfile|nginx|gunicorn",
    re.IGNORECASE,
)


def identify_software_from_settings(service: StackService) -> str | None:
    """Return the name of the software that a service runs, judging by more than its image.

    The sources are `x-netsim.software`, the command and the environment variables.

    Returns None if they add nothing to what the image shows.
    """
    named = service.get_text_at_path(NETSIM_EXTENSION_KEY, "software")
    if named in (*list_presets(), DISABLED_PRESET_NAME):
        return named
    return _get_command_line(service).recognize_software(service.image, service.name)


def identify_service(service: StackService) -> Program:
    """Identify the software, such as nginx or PostgreSQL, that a service in a stack file runs.

    The evidence is its image, name, command, environment variables and `x-netsim.software` key.
    """
    if not service.program_cache:
        program = identify_program(
            service.image, service.name, identify_software_from_settings(service)
        )
        service.program_cache.append(program)
    return service.program_cache[0]


def infer_service_role(service: StackService) -> str:
    """Return a service's role, such as "proxy", "database" or "worker". The default is "app"."""
    return identify_service(service).role


def read_service_options(stack: Stack, service: StackService) -> ProgramOptions:
    """Read the options, such as the worker count, of the software that a service runs.

    They come from the command, environment variables and mounted configuration files. Values under
    the service's `x-netsim.software_options` key take precedence.
    """
    options = read_options_as_program(stack, service, identify_service(service))
    for name, node in service.get_mapping_at_path(NETSIM_EXTENSION_KEY, "software_options").items():
        options.values[name] = format_scalar(node.value)
    return options


def read_options_as_program(
    stack: Stack, service: StackService, program: Program
) -> ProgramOptions:
    """Search a service's command, variables and configuration files for options of `program`.

    The service need not run `program`. It can be a setup script that configures a database.
    """
    files = read_config_files(stack, service) if program.facts["options"] else ()
    texts = [text for _, text in files]
    if "setup_command" in program.facts:  # A health check is a common place to run it.
        texts += [str(node.value) for node in service.get_scalars_at_path("healthcheck", "test")]
    return _get_command_line(service).read_options(program, texts)


def read_config_files(stack: Stack, service: StackService) -> Iterator[tuple[str, str]]:
    """Yield the path and text of each local configuration file that a service mounts."""
    for path in _iter_config_paths(stack.origins.get(service.name, stack), service):
        with suppress(ScenarioError):
            yield path, read_text(path)[:MAX_CONFIG_FILE_CHARS]


def _iter_config_paths(stack: Stack, service: StackService) -> Iterator[str]:
    for node in get_list_items(service.get_yaml_node_at_path("configs")):
        file = stack.get_resource_setting("configs", str(node.get_value("source")), "file")
        if isinstance(file, str):
            yield os.path.join(stack.folder, file)
    for mount in service.mounts:
        if mount.kind == "bind" and mount.source.startswith("."):
            path = os.path.join(stack.folder, mount.source)
            names = sorted(os.listdir(path)) if os.path.isdir(path) else ()
            inside = [os.path.join(path, name) for name in names[:MAX_CONFIG_FILES_PER_DIRECTORY]]
            for each in inside or [path]:
                shown = os.path.basename(each) if inside else mount.source
                if os.path.isfile(each) and _CONFIG_FILE_NAME_PATTERN.search(shown):
                    yield each


def _get_command_line(service: StackService) -> CommandLine:
    variables = service.get_mapping_at_path("environment").items()
    return CommandLine(
        [format_scalar(node.value) for node in service.arguments],
        {key: format_scalar(node.value) for key, node in variables if node.value is not None},
    )
