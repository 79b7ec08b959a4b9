"""Implements `netsim import` for stack files."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from netsim.core.messages import Renderer
from netsim.importers.stack.call_graph import StackCall, call_graph
from netsim.importers.stack.draft import Sketch, sketch
from netsim.importers.stack.finding_log import FindingLog
from netsim.importers.stack.include import read_beside
from netsim.importers.stack.lint import all_notes
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.nodes import parse_nodes
from netsim.importers.stack.translate import Translation
from netsim.importers.stack.writer import again, blocks, text_of
from netsim.scenario.assumptions import Assumption
from netsim.scenario.findings import Finding
from netsim.scenario.problems import Problem, ScenarioError, show_path


@dataclass(slots=True)
class Imported:
    """An imported stack, with its findings and a draft scenario.

    Attributes:
        stack: The parsed stack files.
        graph: The calls between the services.
        draft: The scenario to write.
        findings: What Docker rejects or ignores, then what can go wrong, the worst first.
        env_files: The files from which variables were read.
        names: The name in the scenario of each service in the stack.
        services: The scenario settings of each service.
        networks: The scenario settings of each network.
        is_standalone: Whether the scenario is complete, with no stack file to refer to.
    """

    stack: Stack
    graph: list[StackCall]
    sketch: Sketch
    notes: list[Finding]
    env_files: tuple[str, ...] = ()
    names: Mapping[str, str] = field(default_factory=dict)
    services: Mapping[str, Any] = field(default_factory=dict)
    networks: Mapping[str, Any] = field(default_factory=dict)
    alone: bool = False

    @property
    def guesses(self) -> list[Assumption]:
        """The values that had to be estimated."""
        return self.sketch.guesses

    def text(self, folder: str = "", before: str | None = None) -> tuple[str, list[str]]:
        """Format the scenario as YAML.

        Args:
            folder: The directory of the scenario file. Paths are relative to it.
            previous: The text of an earlier import. Blocks that the user has edited are preserved.

        Returns:
            The YAML text and the names of the preserved blocks.
        """
        files = [] if self.alone else [_beside(path, folder) for path in self.stack.files]
        parts = blocks(self.sketch, files, [_beside(path, folder) for path in self.env_files])
        return (text_of(parts), []) if before is None else again(parts, before)

    def to_dict(self, render: Renderer | None = None) -> dict[str, Any]:
        """Return what `netsim import --format json` prints. `render` adds the text of findings."""
        services: dict[str, Any] = {}
        for name, service in self.stack.services.items():
            calls = [
                {"to": call.to, "why": call.why, "line": call.line, "confidence": call.sure}
                for call in self.graph
                if call.source == name
            ]
            services[name] = {
                "image": service.image or None,
                "replicas": service.replicas,
                "calls": calls,
            }
        return {
            "services": services,
            "findings": [note.model_dump(mode="json", context=render) for note in self.notes],
            "assumptions": [
                guess._asdict() | {"path": show_path(guess.path)} for guess in self.guesses
            ],
        }


def import_stack(
    *sources: str | os.PathLike[str],
    nodes: str | None = None,
    load: float | None = None,
    env_files: Sequence[str | os.PathLike[str]] = (),
) -> Imported:
    """Read stack files and estimate the other inputs of a scenario.

    Args:
        *sources: The stack files, merged as by `docker stack deploy -c A -c B`.
        nodes: The cluster size, such as "3x4" for three nodes with four CPUs each. Defaults to an
            assumption.
        load: The total load in req/s. Defaults to an assumption.
        env_files: Files with values for the variables in the stack files.

    Returns:
        The imported stack. Its `to_yaml` method returns the scenario.

    Raises:
        ScenarioError: A file is not a stack file, or `nodes` has the wrong format.
    """
    size = None if nodes is None else parse_nodes(nodes)
    if nodes is not None and size is None:
        expected = "COUNTxCPUS, such as 3x4 for three nodes with four CPUs each"
        raise ScenarioError(
            [Problem("--nodes", 0, 0, "WRONG_TYPE", "", f"expected {expected}, got {nodes}")]
        )
    files = [os.fspath(one) for one in env_files]
    return import_read(read_beside([os.fspath(one) for one in sources], files), size, load, files)


def import_read(
    stack: Stack,
    size: tuple[int, int] | None = None,
    load: float | None = None,
    env_files: Sequence[str] = (),
) -> Imported:
    """Import a stack that is already parsed. `size` is the node count and CPUs per node."""
    graph = call_graph(stack)
    notes = FindingLog(stack.notes)
    translation = Translation(stack, notes)
    services, networks = (
        {name: entry.value.plain() for name, entry in part.items()}
        for part in (translation.services(), translation.networks())
    )
    sketched = sketch(stack, translation, graph, size, load)
    told = all_notes(stack, graph, notes)
    return Imported(
        stack, graph, sketched, told, tuple(env_files), translation.names, services, networks
    )


def guessed(path: str) -> str:
    """Return the YAML of a scenario for a stack file in which all other inputs are assumed."""
    return import_stack(path).text(os.path.dirname(path))[0]


def _beside(path: str, folder: str) -> str:
    """Return a path relative to a directory, with forward slashes."""
    return os.path.relpath(path, folder or ".").replace(os.sep, "/")
