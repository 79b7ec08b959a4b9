"""Reads the saved output of `docker service inspect`, `node inspect` and `network inspect`."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from netsim.importers.compressed import read_head
from netsim.importers.live.api_models import RecordedSwarm, build_swarm
from netsim.importers.live.errors import SwarmFileError, SwarmReadError
from netsim.importers.live.importer import import_swarm
from netsim.importers.live.recording import SwarmRecording
from netsim.importers.stack.importer import ImportedStack
from netsim.scenario.cluster_options import ClusterOptions
from netsim.scenario.file_scope import COMMAND_LINE
from netsim.scenario.sanitize import sanitize_strings
from netsim.scenario.text_files import read_text

#: The first keys in Docker's order, and in alphabetical order, as after `jq -S`.
_INSPECT_OUTPUT_PATTERN = re.compile(
    rb'\s*(?:\[\s*)?\{\s*(?:"ID": ?"\w+",\s*"Version"|"Name": ?"[^"]*",\s*"Id"'
    rb'|"CreatedAt": ?"[^"]*",\s*"(?:Description|Endpoint)"|"Attachable":)'
)


def is_inspect_file(path: Path) -> bool:
    """Return whether a file starts like Docker's description of a service, node or network."""
    return _INSPECT_OUTPUT_PATTERN.match(read_head(path)) is not None


def read_inspect_files(paths: Sequence[Path]) -> RecordedSwarm:
    """Build the state of a swarm, without measurements, from the output of `docker inspect`.

    A service names its networks only by ID. A network that the files do not describe becomes a
    plain overlay network.

    Raises:
        SwarmReadError: A file is damaged, or the files describe neither services nor nodes.
    """
    try:
        items = [item for path in paths for item in _iter_inspect_json_objects(path)]
        services = [item for item in items if "TaskTemplate" in item.get("Spec", ())]
        nodes = (item for item in items if item.get("Description"))
        networks = [item for item in items if "Scope" in item]
        swarm = build_swarm(nodes, services, networks, lambda key: (f"network-{key[:6]}", {}))
    except (ValueError, LookupError, TypeError, AttributeError, StopIteration, RecursionError):
        raise SwarmFileError(
            f"the output of docker inspect in {', '.join(map(str, paths))} is damaged or "
            "incomplete: save it again"
        ) from None
    if not swarm.services and not swarm.nodes:
        raise SwarmFileError(
            f"{paths[0]} describes no service or node: save them with `docker service inspect "
            "$(docker service ls -q)` and `docker node inspect $(docker node ls -q)`"
        )
    if swarm.networks.keys() - {each["Name"] for each in networks}:
        swarm.missing.append(
            "The networks are assumed to be unencrypted overlay networks. To read their names and "
            "options, also pass the output of docker network inspect"
        )
    return swarm


def import_inspect_files(
    paths: Sequence[Path],
    *stack_files: Path,
    nodes: str | None = None,
    load: float | None = None,
    env_files: Sequence[Path] = (),
) -> ImportedStack:
    """Build a scenario from the output of `docker inspect`. CPU times are assumed.

    `stack_files` describe the services instead. The options are those of `import_stack`.

    Raises:
        SwarmReadError: A file is damaged, the services are missing, or the nodes are given twice.
        ScenarioError: One of `stack_files` is not a stack file.
    """
    swarm = read_inspect_files(paths)
    if not swarm.services and not stack_files:
        raise SwarmFileError(
            f"{paths[0]} describes only nodes: also pass a stack file, or the output of "
            "`docker service inspect $(docker service ls -q)`"
        )
    if swarm.nodes and nodes:
        raise SwarmReadError("--nodes cannot be used with the output of docker node inspect")
    return import_swarm(
        [SwarmRecording(swarm)],
        *stack_files,
        cluster=ClusterOptions.parse(nodes),
        load=load,
        env_files=env_files,
    )


def _iter_inspect_json_objects(path: Path) -> Iterator[Any]:
    """Yield each service, node or network in a file with the output of `docker inspect`.

    The file can hold several JSON lists, or single objects as `--format '{{json .}}'` prints.
    """
    text = read_text(str(path), COMMAND_LINE).strip()
    while text:
        value, end = json.JSONDecoder().raw_decode(text)
        yield from sanitize_strings(value if isinstance(value, list) else [value])
        text = text[end:].lstrip()
