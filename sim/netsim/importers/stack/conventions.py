"""Judges what a service is for from its ports, labels and name, using `stack_conventions.yaml`."""

from __future__ import annotations

import re
from typing import Any

from netsim.core.data_files import load_data_table
from netsim.importers.repository.processes import load_process_rules
from netsim.importers.stack.programs import identify_service, infer_service_role
from netsim.importers.stack.service import StackPort, StackService
from netsim.scenario.programs import MONITORING_ROLES, parse_image_version
from netsim.scenario.yaml_tree import YamlNode


def _load_conventions() -> Any:
    return load_data_table("stack_conventions.yaml")


def get_pattern(name: str) -> re.Pattern[str]:
    """Return one of the regular expressions under `patterns`. It ignores case."""
    return re.compile(_load_conventions()["patterns"][name], re.IGNORECASE)


def get_grpc_conventions() -> dict[str, Any]:
    """Return the ports and the client presets of gRPC."""
    return dict(_load_conventions()["grpc"])


def get_zone_latency() -> str:
    """Return the one-way latency that is assumed between zones."""
    return str(_load_conventions()["zone_latency"]["value"])


def get_round_trip_range() -> tuple[str, str]:
    """Return the shortest and the longest plausible round trip of external clients."""
    low, high = _load_conventions()["round_trip_range"]["value"]
    return low, high


def get_max_store_calls() -> int:
    """Return the most calls to one data store that a request plausibly makes."""
    return int(_load_conventions()["max_store_calls"]["value"])


def find_data_directory(image: str) -> dict[str, Any] | None:
    """Return the entry of `data_directories` for an official image, if it has one."""
    name = re.split("[:@]", image.removeprefix("docker.io/").removeprefix("library/"))[0]
    entries = _load_conventions()["data_directories"].get(name, ())
    major = parse_image_version(image)[0]
    return next((each for each in entries if each["since"] <= major), None)


def get_store_products() -> list[dict[str, Any]]:
    """Return how each family of data stores is recognized, and the port of its images."""
    return list(_load_conventions()["store_products"])


def get_external_kinds() -> dict[str, dict[str, Any]]:
    """Return how each kind of external service is recognized, and what is assumed about it."""
    return dict(_load_conventions()["external"])


def is_named_like(kind: str, service: StackService) -> bool:
    """Return whether a word of a service's name, or its image's whole name, is of a `kind`.

    Only a web service is recognized by any word. For the other kinds, a later word such as `api`
    in `flower-shop-api` shows that the match is part of a project's name.
    """
    words = _load_conventions()["words"]
    name = service.name.lower()
    template = "(?<![a-z])(?:{})(?![a-z])"
    if match := re.search(template.format(words[kind]), name):
        is_prefix = re.search(template.format("api|app|backend|frontend|web"), name[match.end() :])
        return kind in ("web", "frontend") or not is_prefix
    if kind == "operations" and re.fullmatch(words["site"], name):
        return False  # A service named `web` serves users, even if its image is named `console`.
    return kind != "web" and re.fullmatch(words[kind], service.image_name) is not None


def list_admin_ports(service: StackService) -> list[int]:
    """Return the ports at which the program in a service's image can be reconfigured."""
    if is_named_like("config_server", service) or is_named_like("registry", service):
        return [port.target for port in service.ports]
    return list(_load_conventions()["admin_ports"].get(service.image_name, ()))


def list_ports_of_other_protocols() -> set[int]:
    """Return the well-known ports that receive no web requests."""
    return {port for ports in _load_conventions()["other_ports"].values() for port in ports}


def list_web_ports(service: StackService) -> list[StackPort]:
    """Return the published TCP ports that can carry web requests, the most likely first."""
    web = _load_conventions()["web_ports"]
    other = list_ports_of_other_protocols()
    other.update(list_admin_ports(service))
    return sorted(
        (port for port in service.ports if port.protocol == "tcp" and port.target not in other),
        key=lambda port: (
            port.published is None,
            port.target not in web[:2] and port.published not in web[:2],
            [*web, port.published].index(port.published),
            [*web, port.target].index(port.target),
        ),
    )


def find_router(service: StackService) -> YamlNode | None:
    """Return the label or variable with which a service asks a proxy for web requests, if any."""
    settings = {
        key: node
        for path in (("environment",), ("labels",), ("deploy", "labels"))
        for key, node in service.get_mapping_at_path(*path).items()
    }
    enable = settings.get("traefik.enable")
    if enable and str(enable.value).lower() == "false":
        return None
    return next((node for key, node in settings.items() if get_pattern("router").search(key)), None)


def is_for_operators(service: StackService) -> bool:
    """Return whether a service is a dashboard, a tool, or a server for SSH, mail or the like."""
    if infer_service_role(service) in MONITORING_ROLES or is_named_like("operations", service):
        return True
    mail_ports = _load_conventions()["other_ports"]["mail"]
    has_only_mail_ports = all(port.target in mail_ports for port in service.ports)
    return bool(service.ports) and has_only_mail_ports and not find_router(service)


def is_one_shot(service: StackService) -> bool:
    """Return whether a service does one piece of work and exits, as a migration does."""
    if service.mode.endswith("-job"):
        return True
    if service.ports or find_router(service):
        return False
    program = str(service.arguments[0].value) if service.arguments else "-"
    is_server = re.fullmatch(rf"-.*|{load_process_rules()['store_servers']}", program)
    if identify_service(service).is_stateful and is_server:
        return False  # Only another command makes the image of a data store run a client.
    return _get_restart_condition(service) == "none" or _is_setup_step(service)


def has_finished(service: StackService) -> bool:
    """Return whether a service is a step such as a migration, which has exited for good.

    That needs a restart policy that leaves it alone after a success. A command alone is weak
    evidence, because servers have flags such as `--migrate`.
    """
    if service.mode != "replicated" or service.task_count != 1 or not is_one_shot(service):
        return False
    if identify_service(service).is_stateful:
        return False
    condition = _get_restart_condition(service)
    if is_named_like("one_shot", service):
        return condition in ("none", "on-failure")
    return condition == "none" and _is_setup_step(service)


def _get_restart_condition(service: StackService) -> str:
    condition = service.get_text_at_path("deploy", "restart_policy", "condition")
    return condition or service.get_text_at_path("restart")


def _is_setup_step(service: StackService) -> bool:
    has_step_command = get_pattern("one_shot_command").search(service.command_text) is not None
    return has_step_command or is_named_like("one_shot", service)


def is_singleton(service: StackService) -> bool:
    """Return whether a second copy of a service would repeat its work."""
    program = identify_service(service)
    is_named = program.role in ("app", "worker", "tool") and is_named_like("singleton", service)
    return program.is_singleton or is_named or is_one_shot(service)
