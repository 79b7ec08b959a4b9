"""What keeps `docker stack deploy` from taking a stack, or its services from starting, each with the command that mends it."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence

from netsim.importers.stack.interpolation import env_file, several
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.notes import REFUSED, WILL_NOT_DEPLOY, Note

#: A container's image, as Docker's reference grammar has it.
_IMAGE = re.compile(
    r"([\w.-]+(:\d+)?/)?[a-z0-9]+([._/-]+[a-z0-9]+)*(:\w[\w.-]{0,127})?(@[\w+.-]+:[0-9a-fA-F]+)?"
)
_SECRET = re.compile(r"SECRET|PASS|TOKEN|KEY|SALT|CREDENTIAL", re.IGNORECASE)
EMPTY_SECRET = "EMPTY_SECRET"


def refused_later(stack: Stack) -> Iterator[Note]:
    """What the client reads without a word, but cannot deploy: images without a name or tag, files that are not there."""
    for name, service in stack.services.items():
        empty = _unset_at(stack, ("services", name, "image"))
        node = service.at("image")
        if empty and node is not None and not _IMAGE.fullmatch(service.image):
            text = f"the image of {name} is {service.image or 'empty'}, since {several(empty)} is not set: the swarm refuses it"
            yield Note(REFUSED, node.file, node.line, text, f"run {export(stack, empty)} first")
    for section in ("configs", "secrets"):
        for name, entry in stack.sections[section].items():
            file = entry.value.child("file")
            if file is None or not isinstance(file.value, str) or stack.is_external(section, name):
                continue
            if not os.path.exists(os.path.join(stack.folder, os.path.expanduser(file.value))):
                text = f"{file.value} of the {section[:-1]} {name} does not exist"
                yield Note(REFUSED, file.file, file.line, text, "create it first")


def will_not_deploy(stack: Stack, notes: Sequence[Note]) -> Iterator[Note]:
    """One sentence for all that is refused, with what to do first."""
    refused = [note for note in notes if note.code == REFUSED]
    if not refused:
        return
    images = {
        name
        for service in stack.services
        for name in _unset_at(stack, ("services", service, "image"))
    }
    needed = [*stack.required, *(name for name in stack.unset if name in images)]
    told = [note for note in refused if note.help.startswith("run ")]
    missing = [note for note in refused if note.help == "create it first"]
    others = [note for note in refused if note not in told and note not in missing]
    steps = [f"run {export(stack, needed)}"] if told and needed else []
    if missing:
        steps.append(f"create {several([note.text.partition(' of the ')[0] for note in missing])}")
    if others:
        more = f" ({len(others) - 1} more: netsim check)" if len(others) > 1 else ""
        steps.append(f"mend line {others[0].line}: {others[0].whole}{more}")
    text = f"docker stack deploy will refuse this file: first {'; '.join(steps)}"
    yield Note(WILL_NOT_DEPLOY, refused[0].file, refused[0].line, text)


def empty_secrets(stack: Stack) -> Iterator[Note]:
    """Passwords and keys that services get as empty texts."""
    names = [name for name in stack.unset if _SECRET.search(name)]
    if names:
        node = stack.unset[names[0]]
        users = [
            name
            for name in stack.services
            if set(names) & set(_unset_at(stack, ("services", name)))
        ]
        many = "secrets are" if len(names) > 1 else "secret is"
        text = f"{len(names)} {many} empty, so {several(users)} may not start"
        yield Note(EMPTY_SECRET, node.file, node.line, text, f"run {export(stack, names)} first")


def export(stack: Stack, names: Sequence[str]) -> str:
    """The command that sets variables for `docker stack deploy`, which reads no ``.env`` by itself."""
    beside = env_file(os.path.join(stack.folder, ".env"), {})
    others = [name for name in names if not beside.get(name)]
    steps = ["set -a; . ./.env; set +a"] if len(others) < len(names) else []
    if others:
        steps.append("export " + " ".join(f"{name}=..." for name in others))
    return f"`{'; '.join(steps)}`"


def _unset_at(stack: Stack, path: tuple[str, ...]) -> list[str]:
    """Variables without a value at a place, or below it."""
    return [
        name
        for name, places in stack.unset_at.items()
        if any(place[: len(path)] == path for place in places)
    ]
