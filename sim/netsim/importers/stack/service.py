"""One service of a stack: its words by name, each with the line that it stands in."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from netsim.importers.stack.normalize import items, listed
from netsim.scenario.yaml_tree import YamlEntry, YamlNode


@dataclass(frozen=True, slots=True)
class Port:
    """A published port. ``published``: None where the swarm picks one."""

    target: int
    published: int | None
    protocol: str
    mode: str
    node: YamlNode


@dataclass(frozen=True, slots=True)
class Mount:
    """A volume or a folder of the node inside the containers."""

    kind: str
    source: str
    target: str
    node: YamlNode


@dataclass(frozen=True, slots=True)
class StackService:
    """A service as it is deployed."""

    name: str
    entry: YamlEntry

    @property
    def node(self) -> YamlNode:
        """Its words, in one form each."""
        return self.entry.value

    @property
    def place(self) -> tuple[str, int]:
        """File and line of its name."""
        return self.node.file, self.entry.line

    def at(self, *path: str) -> YamlNode | None:
        """The value at some words."""
        node: YamlNode | None = self.node
        for part in path:
            node = None if node is None else node.child(part)
        return node

    def text(self, *path: str) -> str:
        """A text; an empty one where nothing is said."""
        node = self.at(*path)
        return (
            ""
            if node is None or node.value is None or isinstance(node.value, (dict, list))
            else str(node.value)
        )

    @property
    def image(self) -> str:
        """Name and tag of the image."""
        return self.text("image")

    @property
    def mode(self) -> str:
        """replicated, global, or a job."""
        return self.text("deploy", "mode") or "replicated"

    @property
    def replicas(self) -> int | None:
        """How many tasks are written; None where nothing is, and a swarm starts one."""
        node = self.at("deploy", "replicas")
        value = None if node is None else node.value
        if isinstance(value, str) and value.isdigit():
            return int(value)
        return (
            int(value) if isinstance(value, (int, float)) and not isinstance(value, bool) else None
        )

    @property
    def count(self) -> int:
        """How many tasks it has to have, where it is not global."""
        return 1 if self.replicas is None else self.replicas

    @property
    def ports(self) -> tuple[Port, ...]:
        """Published ports."""
        parsed = []
        for node in listed(self.at("ports")):
            words = {key: entry.value.value for key, entry in items(node).items()}
            target, published = words.get("target"), words.get("published")
            if isinstance(target, int):
                outer = published if isinstance(published, int) and published else None
                mode, protocol = (
                    str(words.get("mode") or "ingress"),
                    str(words.get("protocol") or "tcp"),
                )
                parsed.append(Port(target, outer, protocol, mode, node))
        return tuple(parsed)

    @property
    def mounts(self) -> tuple[Mount, ...]:
        """Volumes and folders."""
        parsed = []
        for node in listed(self.at("volumes")):
            words = {key: str(entry.value.value or "") for key, entry in items(node).items()}
            parsed.append(
                Mount(
                    words.get("type", "volume"),
                    words.get("source", ""),
                    words.get("target", ""),
                    node,
                )
            )
        return tuple(parsed)

    @property
    def networks(self) -> dict[str, YamlEntry]:
        """Its networks; without any, the stack's own one, called default."""
        return items(self.at("networks")) or {
            "default": YamlEntry(self.entry.line, self.entry.col, YamlNode(*self.place, 1, None))
        }

    def texts(self, *path: str) -> list[YamlNode]:
        """The texts of a list."""
        return [node for node in listed(self.at(*path)) if not isinstance(node.value, (dict, list))]

    def pairs(self, *path: str) -> dict[str, YamlNode]:
        """Environment or labels."""
        return {key: entry.value for key, entry in items(self.at(*path)).items()}

    def reading(self) -> dict[str, Any]:
        """What `docker stack config` shows of it, as plain data."""
        return {
            "image": self.image or None,
            "mode": self.mode,
            "replicas": self.replicas,
            "ports": [
                {key: value for key, value in _plain(port.node).items() if value is not None}
                for port in self.ports
            ],
            "limits": _plain(self.at("deploy", "resources", "limits")),
            "reservations": _plain(self.at("deploy", "resources", "reservations")),
            "constraints": [
                node.value for node in self.texts("deploy", "placement", "constraints")
            ],
            "networks": sorted(items(self.at("networks"))),
            "environment": _plain(self.at("environment")),
            "deploy_labels": _plain(self.at("deploy", "labels")),
        }


def _plain(node: YamlNode | None) -> Any:
    return {} if node is None else node.plain()
