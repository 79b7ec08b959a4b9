"""Works out what is inside the containers of a stack's services."""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping
from dataclasses import replace

from netsim.importers.repository.container_files import ContainerFiles, Layer
from netsim.importers.repository.files import Repository
from netsim.importers.stack.normalize import get_list_items
from netsim.importers.stack.service import StackService
from netsim.scenario.yaml_tree import YamlEntry


def inspect_services(
    repository: Repository, services: Mapping[str, StackService], configs: Mapping[str, YamlEntry]
) -> dict[str, StackService]:
    """Return the services with what the repository says about their containers."""
    return {
        name: replace(
            each, files=ContainerFiles(repository, sorted(_iter_mounts(repository, each, configs)))
        )
        for name, each in services.items()
    }


def _iter_mounts(
    repository: Repository, service: StackService, configs: Mapping[str, YamlEntry]
) -> Iterator[Layer]:
    """Yield a service's configs and bind mounts. Secrets are never read."""
    resolve = ContainerFiles(repository).resolve
    for node in get_list_items(service.get_yaml_node_at_path("configs")):
        name = str(node.get_value("source"))
        file = configs[name].value.get_value("file") if name in configs else None
        source = os.path.join(repository.folder, file) if isinstance(file, str) else ""
        yield Layer(resolve(str(node.get_value("target") or name)), source, is_mount=True)
    for mount in service.mounts:
        if mount.kind == "bind":
            is_local = not mount.source.startswith(("/", "~"))  # Other paths are on the nodes.
            source = os.path.join(repository.folder, mount.source) if is_local else ""
            yield Layer(resolve(mount.target), source, is_mount=True)
