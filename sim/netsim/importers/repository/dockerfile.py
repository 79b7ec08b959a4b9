"""Reads the image that a Dockerfile describes, with its stages and variables resolved."""

from __future__ import annotations

import json
import os
import posixpath
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from copy import copy
from dataclasses import dataclass, field, replace
from fnmatch import fnmatchcase
from typing import NamedTuple

from netsim.importers.repository.container_files import MAX_LISTED_FILES, ContainerFiles, Layer
from netsim.importers.repository.files import MAX_FILE_BYTES, Location, Repository, SourceFile
from netsim.importers.repository.instructions import Instruction, read_instructions
from netsim.importers.repository.shell import Shell
from netsim.importers.repository.words import Variables

MAX_LAYERS = 300


class Setting(NamedTuple):
    """The words of an image's setting, such as its command, and where they are written."""

    words: Sequence[str]
    location: Location
    flags: Mapping[str, str] = {}


@dataclass(slots=True)
class BuiltImage:
    """A stage of a Dockerfile.

    Attributes:
        base: The outside image that it is built on.
        location: The `FROM` that names that image.
        files: What it copies from the repository.
        settings: Its `ENTRYPOINT`, `CMD`, `SHELL`, `HEALTHCHECK` and `STOPSIGNAL`.
        environment: Its `ENV` variables, each with a single word.
        arguments: Its `ARG` variables.
        builders: The `FROM` of each stage that it copies from, by its image.
        edits: Text that `RUN` puts into configuration files of the base image.
        copies_web_pages: Whether it copies a build result, or anything into a web root.
    """

    base: str
    location: Location
    files: ContainerFiles
    settings: dict[str, Setting] = field(default_factory=dict)
    environment: dict[str, Setting] = field(default_factory=dict)
    arguments: dict[str, str] = field(default_factory=dict)
    builders: dict[str, Location] = field(default_factory=dict)
    edits: tuple[SourceFile, ...] = ()
    copies_web_pages: bool = False

    @property
    def variables(self) -> Variables:
        """The variables that the next instruction can use."""
        return Variables(self.arguments | {k: v.words[0] for k, v in self.environment.items()})

    def derive(self) -> BuiltImage:
        """Return a new stage that starts from this one."""
        image = BuiltImage(*(copy(getattr(self, name)) for name in self.__dataclass_fields__))
        return replace(image, files=replace(self.files, layers=list(self.files.layers)))


def split_paths(text: str, variables: Variables) -> list[str]:
    """Return the sources and the destination of a `COPY`."""
    listed = _parse_json_list(text)
    return [*map(variables.expand, listed)] if listed else variables.split(text.partition("\n")[0])


def read_stages(
    repository: Repository, path: str, context: str, arguments: Mapping[str, str]
) -> dict[str, BuiltImage]:
    """Return the stages of a Dockerfile by number and by name. The last one also has the key ""."""
    stages: dict[str, BuiltImage] = {}
    image = outer = BuiltImage("", (path, 0), ContainerFiles(repository))
    start = count = 0
    for each in read_instructions(repository, path):
        match each.keyword:
            case "FROM":
                base, *alias = outer.variables.split(each.text) or [""]
                parent = stages.get(base.lower()) if base else None
                empty = BuiltImage(base, each.location, ContainerFiles(repository))
                image = parent.derive() if parent else empty
                stages |= dict.fromkeys(("", str(count), *map(str.lower, alias[1:2])), image)
                start = each.location[1]
                count = count + 1
            case "ARG":
                for word in image.variables.split(each.text):
                    name, _, default = word.partition("=")
                    value = arguments.get(name) or default or outer.arguments.get(name, "")
                    image.arguments[name] = value
            case "COPY" | "ADD":
                image.files.layers += list(_iter_copies(image, each, context, stages))
                image.copies_web_pages |= bool(
                    re.search(r"html|www|\b(dist|build|public)\b", each.text)
                )
            case _:
                _apply(image, each, start)
        del image.files.layers[:-MAX_LAYERS]
    return stages


def _apply(image: BuiltImage, instruction: Instruction, stage_line: int) -> None:
    keyword, flags, text, location = instruction
    match keyword:
        case "ENV":
            words = image.variables.split(text) or [""]
            for word in words if "=" in words[0] else [f"{words[0]}={' '.join(words[1:])}"]:
                name, _, value = word.partition("=")
                image.environment[name] = Setting([value], location)
        case "WORKDIR":
            image.files.workdir = image.files.resolve(image.variables.expand(text))
        case "STOPSIGNAL":
            image.settings[keyword] = Setting([image.variables.expand(text)], location)
        case "HEALTHCHECK":
            command = text[len("CMD") :].strip()
            listed = _parse_json_list(command)
            test = ["CMD", *listed] if listed else ["CMD-SHELL", command]
            is_disabled = text.upper() == "NONE"
            image.settings[keyword] = Setting(["NONE"] if is_disabled else test, location, flags)
        case "CMD" | "ENTRYPOINT" | "SHELL":
            listed = _parse_json_list(text)
            shell = image.settings.get("SHELL", Setting(["/bin/sh", "-c"], location)).words
            image.settings[keyword] = Setting(
                [*shell, text] if listed is None else listed, location
            )
            earlier = image.settings.get("CMD")
            if keyword == "ENTRYPOINT" and earlier and earlier.location[1] < stage_line:
                del image.settings["CMD"]  # Docker resets a command that is inherited.
        case "RUN" if re.search(r">|\b(sed|cp|mv|ln) ", text):
            _apply_run(image, text, location)


def _parse_json_list(text: str) -> list[str] | None:
    with suppress(ValueError, RecursionError):
        value = json.loads(text)
        if isinstance(value, list):
            return [str(each) for each in value]
    return None


def _embed(text: str, line: int) -> str:
    """Pad a text that is written inside a Dockerfile, so that it keeps its line numbers."""
    return "\n" * (line - 1) + text


def _iter_copies(
    image: BuiltImage, instruction: Instruction, context: str, stages: Mapping[str, BuiltImage]
) -> Iterator[Layer]:
    *sources, destination = split_paths(instruction.text, image.variables) or [""]
    origin = ContainerFiles(image.files.repository, [Layer("/", context)])
    if name := image.variables.expand(instruction.flags.get("from", "")):
        if (stage := stages.get(name.lower())) is None:
            return
        origin = replace(stage.files, workdir="/")
        image.builders |= stage.builders | {stage.base: stage.location}
    for source in sources[:MAX_LISTED_FILES]:
        if source.startswith("<<"):
            file, line = instruction.location
            body = "\n".join(instruction.text.split("\n")[1:-1])
            yield Layer(image.files.resolve(destination), file, text=_embed(body, line + 1))
        else:
            yield from _copy(origin, origin.resolve(source), image.files, destination)


def _copy(
    origin: ContainerFiles, path: str, files: ContainerFiles, destination: str
) -> Iterator[Layer]:
    """Yield the layers that copying `path`, which can end in a pattern, to `destination` adds."""
    target = files.resolve(destination)
    folder, pattern = posixpath.split(path)
    is_folder = target == files.workdir or re.search(r"(/|\.|/s?bin|\.d|^/etc/\w+)$", destination)
    for layer in origin.layers:
        found = []
        parent = layer.locate(folder) if "*" in pattern else None
        located = layer.locate(path)
        if parent:
            names = [n for n in files.repository.list_folder(parent) if fnmatchcase(n, pattern)]
            found = [(name, os.path.join(parent, name)) for name in names[:MAX_LISTED_FILES]]
        elif posixpath.dirname(layer.target) == folder and fnmatchcase(layer.target, path):
            found = [(posixpath.basename(layer.target), layer.source)]
        elif located and os.path.exists(located):
            found = [(pattern, located)]
        elif below := Layer(path, target).locate(layer.target):
            yield layer._replace(target=below)
        for name, source in found:
            is_inside = is_folder and not os.path.isdir(source)
            yield Layer(
                posixpath.join(target, name) if is_inside else target, source, text=layer.text
            )


def _apply_run(image: BuiltImage, script: str, location: Location) -> None:
    """Add the files that a `RUN` writes or copies with simple commands."""
    shell = Shell(Repository(), image.variables, workdir=image.files.workdir)
    for command in shell.list_commands(script, location):
        files = replace(image.files, workdir=command.workdir)
        match [word for word in command.arguments if not re.fullmatch(r"-\w+|%s\\n", word)]:
            case ["cp" | "mv" | "ln", source, target] if len(files.layers) < MAX_LAYERS:
                files.layers += list(_copy(files, files.resolve(source), files, target))
            case ["sed", *words] if not command.is_filter:
                parts = [word.split(word[1]) for word in words if re.match(r"s\W", word)]
                text = " ".join(each[2] for each in parts if len(each) > 2)
                image.edits += (SourceFile(location[0], _embed(text, location[1])),)
            case ["echo" | "printf" | "cat" as name, *words] if command.output:
                text = command.stdin if name == "cat" else "\n".join(words).replace("\\n", "\n")
                sign, path = command.output
                before = files.read(path) if sign == ">>" else None
                text = f"{before.text}\n{text}" if before else _embed(text, location[1])
                file = SourceFile(before.path if before else location[0], text[:MAX_FILE_BYTES])
                if sign == ">>" and not before:
                    image.edits += (file,)
                elif text.strip():
                    files.layers.append(Layer(files.resolve(path), file.path, text=file.text))
