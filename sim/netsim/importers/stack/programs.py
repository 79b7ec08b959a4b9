"""Identifies the program of a stack's service, and reads the program's options."""

from __future__ import annotations

import os
import posixpath
import re
from collections.abc import Iterator, Mapping

from netsim.core.data_files import load_data_table
from netsim.importers.command_line import CommandLine, ProgramOptions
from netsim.importers.given_options import (
    GivenOption,
    list_given_options,
    select_unmodeled_options,
)
from netsim.importers.proxies.config import Directive
from netsim.importers.proxies.source import ProxySource
from netsim.importers.repository.container_files import MAX_LISTED_FILES
from netsim.importers.repository.files import Location, SourceFile, load_conventions
from netsim.importers.repository.processes import load_process_rules
from netsim.importers.repository.python_source import simplify_python_config
from netsim.importers.repository.source_options import find_source_options
from netsim.importers.stack.scalars import format_scalar
from netsim.importers.stack.service import StackService
from netsim.scenario.ignore_rules import NETSIM_EXTENSION_KEY
from netsim.scenario.programs import (
    DATA_STORE_ROLES,
    OPTION_VALUE_UNKNOWN,
    Program,
    find_software_for_image,
    identify_program,
)
from netsim.scenario.schema.services import NAMED_ROLES
from netsim.scenario.schema.software import DISABLED_PRESET_NAME, list_presets

_NGINX_WEB_ROOT = "/usr/share/nginx/html"
_CONFIG_FILE_NAME_PATTERN = re.compile(
    r"\.(conf|cfg|cnf|ya?ml|json|toml|ini|properties|env|tmpl|template|xml|js|hcl)$"
    r"|Caddyfile|nginx|gunicorn",
    re.IGNORECASE,
)


def identify_software_from_settings(service: StackService) -> str | None:
    """Return the name of the software that a service runs, judging by more than its image.

    The sources are `x-netsim.software`, the command, the environment variables and the Dockerfile.

    Returns None if they add nothing to what the image shows.
    """
    named = service.get_text_at_path(NETSIM_EXTENSION_KEY, "software")
    if named in (*list_presets(), DISABLED_PRESET_NAME):
        return named
    command = _get_command_line(service)
    if service.built_image:
        base = identify_base_software(service)[0] or None
        name = command.recognize_software("", service.name, base) or base
    else:
        name = command.recognize_software(service.image, service.name)
    program = identify_program(service.image, service.name, name)
    if program.name == "nginx" and _serves_only_files(service):
        return "static"
    return "tool" if program.is_stateful and _runs_no_server(service) else name


def _runs_no_server(service: StackService) -> bool:
    """Return whether the image of a data store runs a client such as psql or a script instead."""
    if service.ports or service.process.others or _has_data_volume(service):
        return False
    rules = load_process_rules()
    text = f"{service.process.text}\n{service.command_text}"
    # Only the first word of a command is its program: `postgres` is also a user and a host.
    start = r"(?:^|[;&|\n(]|\b(?:exec|until|while|do|then|gosu \S+)\s|sh\s-\w*c\s)\s*(?:[\w./-]*/)?"
    runs_client = re.search(rf"{start}(?:{rules['store_clients']})(?!\S)", text)
    runs_server = re.search(rf"{start}(?:{rules['store_servers']})(?!\S)", text)
    script = re.search(rf"{start}([\w.-]+\.sh)\b", service.command_text)
    runs_script = _runs_other_script(service, service.process.text) or (
        script and _runs_other_script(service, script[1])
    )
    return bool(runs_client or runs_script) and not runs_server


def _runs_other_script(service: StackService, command: str) -> bool:
    """Return whether a command is a script, and nothing suggests that it starts a server."""
    rules = load_process_rules()
    script = re.match(rules["scripts"], command)
    if not script or service.has_healthcheck or not find_software_for_image(service.base_image):
        return False
    return not re.search(rules["server_scripts"], command)


def _has_data_volume(service: StackService) -> bool:
    """Return whether a service has a writable volume that is not for backups or scripts."""
    return any(
        mount.kind == "volume"
        and not mount.is_read_only
        and not re.search(load_process_rules()["other_volumes"], mount.target)
        for mount in service.mounts
    )


def correct_role_of_namesake(service: StackService) -> str | None:
    """Return the role of an application that is only named like a data store, or else None.

    Such a name, as in `icon-cacher` or `kafka-consumer`, needs other evidence: a store's program or
    image, a writable mount, or a store's port. Without an image, the name is all that is known.
    """
    software = identify_software_from_settings(service)
    program = identify_program(service.image, service.name, software)
    if not (program.is_stateful and service.image) or service.image.endswith(("/", ":")):
        return None
    if software and identify_program("", software=software).role in DATA_STORE_ROLES:
        return None
    conventions = load_data_table("stack_conventions.yaml")
    is_client_image = re.search(conventions["patterns"]["store_client_image"], service.image_name)
    has_server = find_software_for_image(service.image) and not is_client_image
    has_mount = any(not mount.is_read_only for mount in service.mounts)
    has_port = any(
        port.target in conventions["other_ports"]["data_store"] for port in service.ports
    )
    if has_server or has_port or (has_mount and not (is_client_image or software)):
        return None
    is_named_like_worker = identify_program("", service.name, role="worker").product
    return "worker" if is_named_like_worker else "app"


def identify_base_software(service: StackService) -> tuple[str, Location]:
    """Return the software of a Dockerfile's base image or compiler stage, and its `FROM`."""
    built = service.built_image
    conventions = load_conventions()
    stages = [(built.base, built.location), *reversed(built.builders.items())] if built else []
    for index, (image, location) in enumerate(stages):
        known = (
            name for part, name in conventions["base_images"].items() if re.search(part, image)
        )
        name = next(known, "") or find_software_for_image(image)
        if name and (not index or name in conventions["compiled_programs"]):
            return name, location
    return "", service.location


def _serves_only_files(service: StackService) -> bool:
    """Return whether all of nginx's configuration is known, and forwards and limits nothing."""
    files = service.files
    paths = [
        path for path in files.list_paths() if re.search(r"^/etc/|\.(conf|template|sh)$", path)
    ]
    if service.built_image:
        has_pages = service.built_image.copies_web_pages
    else:  # The image's own configuration serves this directory.
        targets = [layer.target for layer in files.layers]
        targets += [mount.target for mount in service.mounts]
        has_pages = bool(targets) and all(path.startswith(_NGINX_WEB_ROOT) for path in targets)
        has_pages &= not service.arguments
    return has_pages and all(
        file and not re.search(r"(?m)^[^#\n]*(_pass\s|limit_(req|conn)|_by_lua)", file.text)
        for file in map(files.read, paths)
    )


def identify_service(service: StackService) -> Program:
    """Identify the software, such as nginx or PostgreSQL, that a service in a stack file runs.

    The evidence is its image, name, command, environment variables and `x-netsim.software` key.
    """
    if not service.program_cache:
        program = identify_program(
            service.image,
            service.name,
            identify_software_from_settings(service),
            read_role(service) or correct_role_of_namesake(service),
        )
        service.program_cache.append(program)
    return service.program_cache[0]


def read_role(service: StackService) -> str | None:
    """Return a service's `x-netsim.role`, if that is a valid one."""
    role = service.get_text_at_path(NETSIM_EXTENSION_KEY, "role")
    return role if role in NAMED_ROLES else None


def infer_service_role(service: StackService) -> str:
    """Return a service's role, such as "proxy", "database" or "worker". The default is "app"."""
    return identify_service(service).role


def read_service_options(service: StackService) -> ProgramOptions:
    """Read the options, such as the worker count, of the software that a service runs.

    They come from the command, environment variables and mounted configuration files. Values under
    the service's `x-netsim.software_options` key take precedence.
    """
    program = identify_service(service)
    options = read_options_as_program(service, program)
    for name, value, at in find_source_options(
        service.process, program, service.files, service.build
    ):
        if name not in options.values:
            options.values[name], options.locations[name] = value, at
            options.unreadable += [name] if value == OPTION_VALUE_UNKNOWN else []
    for name, node in service.get_mapping_at_path(NETSIM_EXTENSION_KEY, "software_options").items():
        options.values[name] = format_scalar(node.value)
        options.locations[name] = node.file, node.line
    return options


def read_options_as_program(service: StackService, program: Program) -> ProgramOptions:
    """Search a service's command, variables and configuration files for options of `program`.

    The service need not run `program`. It can be a setup script that configures a database.
    """
    files = _read_option_files(service, program) if program.facts["options"] else []
    if "setup_command" in program.facts:  # A health check is a common place to run it.
        nodes = service.get_scalars_at_path("healthcheck", "test")
        files += [SourceFile(n.file, "\n" * (n.line - 1) + str(n.value)) for n in nodes]
    return _get_command_line(service).read_options(program, files)


def list_unmodeled_options(
    service: StackService, values: Mapping[str, int | str]
) -> list[GivenOption]:
    """Return the options of a service's program that are neither simulated nor harmless."""
    program = identify_service(service)
    files = _read_named_files(service, program)
    if not files and "config_marker" in program.facts:
        marker = re.compile(program.facts["config_marker"])
        files = [each for each in read_config_files(service) if marker.search(each.text)]
    given = list_given_options(_get_command_line(service), program, _simplify(service, files))
    return select_unmodeled_options(program, given, values)


def _read_named_files(service: StackService, program: Program) -> list[SourceFile]:
    """Return the file that a program's command names, or else those that it reads by default."""
    named = re.search(
        program.facts.get("config_argument", "(?!)"), _get_command_line(service).list_flags(program)
    )
    paths = [named["file"]] if named else program.facts.get("config_files", [])
    if named and paths[0].startswith("python:"):
        paths = [paths[0].removeprefix("python:").replace(".", "/") + ".py"]
    found = (service.files.read(posixpath.join(service.process.workdir, p)) for p in paths)
    return list(filter(None, found))


def _read_option_files(service: StackService, program: Program) -> list[SourceFile]:
    """Return the file that a program's command names, or else all configuration files."""
    found = _read_named_files(service, program)
    if not found and not (service.built_image and "config_argument" in program.facts):
        found = list(read_config_files(service))
        found += service.built_image.edits if service.built_image else ()
    return _simplify(service, found)


def _simplify(service: StackService, files: list[SourceFile]) -> list[SourceFile]:
    return [
        simplify_python_config(file, service.process.environment, service.files.repository)
        if file.path.endswith(".py")
        else file
        for file in files
    ]


def read_config_files(service: StackService) -> Iterator[SourceFile]:
    """Yield each configuration file that a service mounts, or that its Dockerfile copies."""
    files = service.files
    paths = list[str]()
    for layer in files.layers:
        is_folder = os.path.isdir(layer.source)
        names = files.repository.list_folder(layer.source)[:MAX_LISTED_FILES]
        inside = [posixpath.join(layer.target, name) for name in names]
        if not layer.is_mount:
            # The application's own directory often has the configuration of other services too.
            is_config = re.compile(load_conventions()["copied_config"]).fullmatch
            if is_config(f"{layer.target}/" if is_folder else layer.target):
                paths += filter(_CONFIG_FILE_NAME_PATTERN.search, files.list_paths(layer))
        elif is_folder:
            paths += [p for p in inside if _CONFIG_FILE_NAME_PATTERN.search(posixpath.basename(p))]
        elif not any(mount.target == layer.target for mount in service.mounts) or (
            _CONFIG_FILE_NAME_PATTERN.search(layer.source.removeprefix(files.repository.folder))
        ):
            paths.append(layer.target)
    yield from dict.fromkeys(filter(None, map(files.read, paths)))


def _get_command_line(service: StackService) -> CommandLine:
    process = service.process
    return CommandLine(
        process.arguments,
        process.environment,
        service.command_text,
        {"": process.location} | {name: each.location for name, each in service.variables.items()},
    )


def open_proxy_source(program: str, service: StackService) -> ProxySource:
    """Return what the reader for a proxy's `program` can see of a service."""
    process = service.process
    default = process.location if process.location[0] else service.location
    places = {format_scalar(node.value): node.location for node in service.arguments}
    arguments = [(word, places.get(word, default)) for word in process.arguments or places]
    places = {k: n.location for k, n in service.get_mapping_at_path("environment").items()}
    environment = {
        name: Directive(name, (value,), places.get(name, default))
        for name, value in process.environment.items()
    }
    return ProxySource(program, service.files, arguments, environment)
