"""``netsim import``: from a stack file to a scenario beside it."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from netsim.importers.stack.call_graph import StackCall, call_graph
from netsim.importers.stack.defaults import Guess, Sketch, sketch
from netsim.importers.stack.include import read_beside
from netsim.importers.stack.lint import all_notes
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.nodes import parse_nodes
from netsim.importers.stack.notes import Note, Notes
from netsim.importers.stack.translate import Translation
from netsim.importers.stack.writer import again, blocks, text_of


@dataclass(slots=True)
class Imported:
    """What a stack says, what can go wrong in it, and a scenario beside it. ``notes``: what Docker refuses or leaves out, then what can
    go wrong, the worst first. ``names``: of services and networks in the scenario; ``services`` and ``networks``: their words there;
    ``alone``: there are no files to refer to."""

    stack: Stack
    graph: list[StackCall]
    sketch: Sketch
    notes: list[Note]
    env_files: tuple[str, ...] = ()
    names: Mapping[str, str] = field(default_factory=dict)
    services: Mapping[str, Any] = field(default_factory=dict)
    networks: Mapping[str, Any] = field(default_factory=dict)
    alone: bool = False

    @property
    def guesses(self) -> list[Guess]:
        """Values that no file says."""
        return self.sketch.guesses

    def text(self, folder: str = "", before: str | None = None) -> tuple[str, list[str]]:
        """The scenario as a file in ``folder``, and which parts of ``before``, an earlier one that somebody changed, stay."""
        files = [] if self.alone else [_beside(path, folder) for path in self.stack.files]
        parts = blocks(self.sketch, files, [_beside(path, folder) for path in self.env_files])
        return (text_of(parts), []) if before is None else again(parts, before)

    def to_dict(self) -> dict[str, Any]:
        """As ``netsim import --format json`` prints it."""
        services: dict[str, Any] = {}
        for name, service in self.stack.services.items():
            calls = [
                {"to": call.to, "why": call.why, "line": call.line, "sure": call.sure}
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
            "findings": [note.to_dict() for note in self.notes],
            "guesses": [guess.to_dict() for guess in self.guesses],
        }


def import_stack(
    *sources: str | os.PathLike[str],
    nodes: str | None = None,
    load: float | None = None,
    env_files: Sequence[str | os.PathLike[str]] = (),
) -> Imported:
    """Read stack files as `docker stack deploy -c A -c B` does, and guess what a scenario needs beside them.

    ``nodes``: like ``3x4``, three machines of four cores; ``load``: requests per second of all users. Raises `ScenarioError` for what is no
    stack file, and ``ValueError`` for nodes in another form.
    """
    size = None if nodes is None else parse_nodes(nodes)
    if nodes is not None and size is None:
        raise ValueError(f"expected nodes like 3x4, three machines of four cores, got {nodes}")
    files = [os.fspath(one) for one in env_files]
    return import_read(read_beside([os.fspath(one) for one in sources], files), size, load, files)


def import_read(
    stack: Stack,
    size: tuple[int, int] | None = None,
    load: float | None = None,
    env_files: Sequence[str] = (),
) -> Imported:
    """The same from a stack that is read already. ``size``: nodes, and cores of each."""
    graph = call_graph(stack)
    notes = Notes(list(stack.notes))
    translation = Translation(stack, notes)
    services, networks = (
        {name: entry.value.plain() for name, entry in part.items()}
        for part in (translation.services(), translation.networks())
    )
    sketched = sketch(stack, translation, graph, size, load)
    told = all_notes(stack, graph, notes.found)
    return Imported(
        stack, graph, sketched, told, tuple(env_files), translation.names, services, networks
    )


def guessed(path: str) -> str:
    """The text of a scenario beside a stack file, with everything guessed."""
    return import_stack(path).text(os.path.dirname(path))[0]


def _beside(path: str, folder: str) -> str:
    """A path as a file in ``folder`` names it."""
    return os.path.relpath(path, folder or ".").replace(os.sep, "/")
