"""Writes Docker's service specs in the long syntax of a stack file, without their secrets.

`StackTranslator` then reads both alike. `spec_fields` in `data/compose.yaml` pairs their keys.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import reduce
from typing import Any

from netsim.core.time_units import PS_PER_S
from netsim.core.units import format_exact_duration
from netsim.importers.command_line import CommandLine
from netsim.importers.given_options import list_given_options, select_unmodeled_options
from netsim.importers.live.redact import extract_service_addresses, select_routing_labels
from netsim.importers.proxies.traefik import list_effective_labels
from netsim.importers.repository.container_files import ContainerFiles
from netsim.importers.repository.processes import Process, find_main_process
from netsim.importers.stack.interpolation import load_compose_schema
from netsim.importers.stack.not_modeled import is_runtime_variable
from netsim.scenario.health_commands import redact_health_command
from netsim.scenario.programs import identify_program

_MODE_BY_SPEC_KEY = {"ReplicatedJob": "replicated-job", "GlobalJob": "global-job"}
#: The name and the settings of each network, by its ID.
Networks = Mapping[str, tuple[str, Mapping[str, Any]]]


def parse_services_response(
    response: Sequence[Mapping[str, Any]], networks: Networks
) -> dict[str, dict[str, Any]]:
    """Convert the Docker API's `GET /services` response to stack file settings by service name."""
    specs = sorted((item["Spec"] for item in response), key=lambda spec: spec["Name"])
    names = {name for spec in specs for name in (spec["Name"], _strip_stack_prefix(spec))}
    names.update(
        x for spec in specs for net in list_attachments(spec) for x in net.get("Aliases") or ()
    )
    known = frozenset(map(str.lower, names))
    return {spec["Name"]: _convert_service(spec, networks, known) for spec in specs}


def list_attachments(spec: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    """Return the networks of a service's spec."""
    return spec["TaskTemplate"].get("Networks") or spec.get("Networks") or []


def get_stack_name(spec: Mapping[str, Any]) -> str:
    """Return the name of the stack that a service belongs to, or "" if it has none."""
    return str((spec.get("Labels") or {}).get("com.docker.stack.namespace", ""))


def _strip_stack_prefix(spec: Mapping[str, Any]) -> str:
    return str(spec["Name"]).removeprefix(f"{get_stack_name(spec)}_")


def _convert_service(
    spec: Mapping[str, Any], networks: Networks, names: frozenset[str]
) -> dict[str, Any]:
    container = spec["TaskTemplate"].get("ContainerSpec") or {}
    environment = dict(item.partition("=")[::2] for item in container.get("Env") or ())
    arguments = [*(container.get("Command") or ()), *(container.get("Args") or ())]
    addresses = extract_service_addresses([("", each) for each in arguments], names)
    mode = next(iter(spec["Mode"]))
    settings: dict[str, Any] = {
        "image": str(container.get("Image", "")).partition("@")[0],
        "environment": dict(extract_service_addresses(environment.items(), names)),
        "command": [address for _, address in addresses],
        "networks": {
            networks[each["Target"]][0]: {"aliases": each["Aliases"]}
            if each.get("Aliases")
            else None
            for each in list_attachments(spec)
            if each["Target"] in networks
        },
        "x-netsim": _describe_program(spec, Process(arguments, environment)),
        "deploy": {"mode": _MODE_BY_SPEC_KEY.get(mode, mode.lower())},
    }
    if labels := select_routing_labels(spec.get("Labels")):
        settings["deploy"]["labels"] = labels
    _copy_fields({**spec, **spec["TaskTemplate"], **container}, "service", settings)
    return {key: value for key, value in settings.items() if value}


def _copy_fields(source: Mapping[str, Any], table: str, target: dict[str, Any]) -> dict[str, Any]:
    """Copy the fields that a table of `spec_fields` lists, and return the target."""
    for field, entry in load_compose_schema()["spec_fields"][table].items():
        path, _, kind = entry.removesuffix(" !").partition(" ")
        value: Any = source
        for name in field.split("."):
            value = (value or {}).get(name)
        if value or (value is not None and entry.endswith("!")):
            *parents, key = path.split(".")
            owner = reduce(lambda parent, name: parent.setdefault(name, {}), parents, target)
            owner[key] = _convert(value, kind)
    return target


def _convert(value: Any, kind: str) -> Any:
    if kind in load_compose_schema()["spec_fields"]:
        is_list = isinstance(value, list)
        return (
            [_copy_fields(x, kind, {}) for x in value] if is_list else _copy_fields(value, kind, {})
        )
    match kind:
        case "duration":
            seconds, rest = divmod(value * 1000, PS_PER_S)
            return format_exact_duration(value * 1000) if rest else f"{seconds}s"
        case "cpus":
            return f"{value / 1e9:g}"
        case "bytes":
            return f"{value}b"
        case "ulimits":
            return {x["Name"]: {"soft": x.get("Soft", 0), "hard": x.get("Hard", 0)} for x in value}
        case "test":  # Only the first word is kept, because a command can contain a password.
            first = value[0] if value[0] in ("NONE", "CMD", "CMD-SHELL") else "OTHER"
            return [first] if first == "NONE" else [first, redact_health_command(tuple(value))]
        case "hidden":
            return "{{.Service.Name}}"
    return value


def _describe_program(spec: Mapping[str, Any], start: Process) -> dict[str, Any]:
    """Return what a recording stores instead of the command line: a program and its options.

    Of the flags, variables and labels that are not modeled, it keeps only the names.
    """
    image = str((spec["TaskTemplate"].get("ContainerSpec") or {}).get("Image", ""))
    name = _strip_stack_prefix(spec)
    process = find_main_process(start, ContainerFiles(), image)
    command = CommandLine(process.arguments, process.environment, " ".join(start.arguments))
    program = identify_program(image, name, command.recognize_software(image, name))
    options = command.read_options(program)
    given = list_given_options(command, program) if program.has_option_list else []
    dropped = [*options.unreadable]
    dropped += (x.spelling for x in select_unmodeled_options(program, given, options.values))
    for key, value in command.environment.items():
        if is_runtime_variable(key, value) and key not in options.spellings:
            dropped.append(key)
    labels = spec.get("Labels") or {}
    recorded = select_routing_labels(labels)
    dropped += list_effective_labels({key: labels[key] for key in labels if key not in recorded})
    settings = {
        "software": program.name,
        "software_options": options.values,
        "unmodeled_options": list(dict.fromkeys(dropped)),
    }
    return {key: value for key, value in settings.items() if value}
