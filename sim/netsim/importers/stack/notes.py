"""What is found in stack files: what Docker refuses or leaves out without a word, and what can go wrong later."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from netsim.scenario.sanitize import sanitize_strings
from netsim.scenario.yaml_tree import YamlNode

#: `docker stack` does not take the file.
REFUSED = "REFUSED"
#: `docker stack` takes the file, but not what stands there.
IGNORED = "IGNORED"
#: The whole of what is refused, in one sentence.
WILL_NOT_DEPLOY = "WILL_NOT_DEPLOY"


@dataclass(frozen=True, slots=True)
class Note:
    """One thing that the owner of a stack should know. ``line``: 0 where there is none."""

    code: str
    file: str
    line: int
    text: str
    help: str = ""

    def to_dict(self) -> dict[str, Any]:
        """As JSON has it."""
        return {"code": self.code, "file": self.file, "line": self.line, "text": self.whole}

    @property
    def whole(self) -> str:
        """What it is, and what to do about it, on one line whatever the file says."""
        told = f"{self.text}. {self.help[0].upper()}{self.help[1:]}" if self.help else self.text
        return str(sanitize_strings(told))


@dataclass(slots=True)
class Notes:
    """All of them, each once."""

    found: list[Note] = field(default_factory=list)

    def add(self, code: str, at: YamlNode | tuple[str, int], text: str, help: str = "") -> None:
        """One at a value, or at a line of a file."""
        file, line = at if isinstance(at, tuple) else (at.file, at.line)
        note = Note(code, file, line, text, help)
        if note not in self.found:
            self.found.append(note)

    def refuse(self, at: YamlNode | tuple[str, int], text: str, help: str = "") -> None:
        """`docker stack` refuses the file for this; reading goes on."""
        self.add(REFUSED, at, text, help)

    def ignore(self, at: YamlNode | tuple[str, int], text: str, help: str = "") -> None:
        """`docker stack` leaves this out."""
        self.add(IGNORED, at, text, help)
