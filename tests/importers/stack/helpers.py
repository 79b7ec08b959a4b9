"""Converts a parsed stack to the form in which the Docker CLI's output was recorded."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from netsim.importers.stack.loader import Stack, parse_stack
from netsim.importers.stack.normalize import get_mapping_entries
from netsim.importers.stack.service import StackService
from netsim.scenario.call_graph import iter_endpoint_calls
from netsim.scenario.file_scope import COMMAND_LINE
from netsim.scenario.findings import FINDING_REFUSED_BY_DOCKER, Finding
from netsim.scenario.schema.root import Scenario
from netsim.scenario.text_files import read_text
from netsim.scenario.yaml_tree import YamlNode


def read_stack(paths: list[str], variables: dict[str, str]) -> Stack:
    """Read and merge stack files, with only the given variables set."""
    return parse_stack([(path, read_text(path, COMMAND_LINE)) for path in paths], variables)


def list_refusals(stack: Stack) -> list[Finding]:
    """Return the reasons why Docker rejects a stack, starting with the one that it prints."""
    return [finding for finding in stack.findings if finding.code == FINDING_REFUSED_BY_DOCKER]


def dump_service(service: StackService) -> dict[str, Any]:
    """Return the settings of a service that `docker stack config` shows."""
    return {
        "image": service.image or None,
        "mode": service.mode,
        "replicas": service.replicas,
        "ports": [
            {key: value for key, value in _dump_node(port.node).items() if value is not None}
            for port in service.ports
        ],
        "limits": _dump_node(service.get_yaml_node_at_path("deploy", "resources", "limits")),
        "reservations": _dump_node(
            service.get_yaml_node_at_path("deploy", "resources", "reservations")
        ),
        "constraints": [
            node.value for node in service.get_scalars_at_path("deploy", "placement", "constraints")
        ],
        "networks": sorted(get_mapping_entries(service.get_yaml_node_at_path("networks"))),
        "environment": _dump_node(service.get_yaml_node_at_path("environment")),
        "deploy_labels": _dump_node(service.get_yaml_node_at_path("deploy", "labels")),
    }


def dump_networks(stack: Stack) -> dict[str, dict[str, Any]]:
    """Return the settings of each network that `docker stack config` shows."""
    networks = {}
    for name, entry in stack.resources_by_section["networks"].items():
        settings = (_dump_node(entry.value) or {}).items()
        networks[name] = {
            key: value for key, value in settings if key not in ("external", "labels") and value
        }
        if stack.is_external("networks", name):
            networks[name] |= {"name": stack.get_external_name("networks", name), "external": True}
    return networks


def _dump_node(node: YamlNode | None) -> Any:
    return {} if node is None else node.to_python()


def write_services(folder: Path, *services: str, name: str = "stack.yml", rest: str = "") -> Path:
    """Write a stack file with one service on each line, followed by the top-level keys `rest`."""
    (folder / name).write_text("\n  ".join(["services:", *services]) + f"\n{rest}\n")
    return folder / name


def list_edges(scenario: Scenario) -> set[tuple[str, str]]:
    """Return the caller and callee of each simulated call."""
    calls = iter_endpoint_calls(scenario)
    return {(name, to.name) for _, name, call in calls for to in call.to.members}


def list_entry_points(scenario: Scenario) -> set[str]:
    """Return the user's services that get requests from outside the stack."""
    behind = {to for name, to in list_edges(scenario) if name == "outer-proxy"}
    return ({each.to.name for each in scenario.load.values()} | behind) - {"outer-proxy"}


def parse_services(*services: str, rest: str = "", **variables: str) -> Stack:
    """Parse a stack with one service on each line and no files around it."""
    text = "\n  ".join(["services:", *services]) + f"\n{rest}\n"
    return parse_stack([("stack.yml", text)], variables)


def read_services_with_files(
    folder: Path, files: dict[str, str], *services: str, rest: str = ""
) -> Stack:
    """Write files and a stack with one service on each line, and read the stack."""
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    return read_stack([str(write_services(folder, *services, rest=rest))], {})


def constrain(*constraints: str, deploy: str = "") -> str:
    """Return a service's `deploy` key with placement constraints and the other keys `deploy`."""
    return f"deploy: {{placement: {{constraints: {list(constraints)}}}, {deploy}}}"
