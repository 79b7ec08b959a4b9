"""Splits a Dockerfile into instructions, by the rules of the Dockerfile reference."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from itertools import islice
from typing import NamedTuple

from netsim.importers.repository.files import Location, Repository

MAX_INSTRUCTIONS = 500
_KEYWORD_PATTERN = re.compile(
    "ADD|ARG|CMD|COPY|ENTRYPOINT|ENV|EXPOSE|FROM|HEALTHCHECK|LABEL|MAINTAINER|ONBUILD|RUN|SHELL"
    "|STOPSIGNAL|USER|VOLUME|WORKDIR"
)
_INSTRUCTION_PATTERN = re.compile(r"\s*(\S*)\s*((?:--\S+\s+)*)(.*)", re.DOTALL)
_ESCAPE_DIRECTIVE_PATTERN = re.compile(r"(?i)(?:# *\w+ *=.*\n){0,3}# *escape *= *`")
#: A quoted text, or else a word such as `<<END` or `<<-"END"` with the name in its second group.
_HERE_DOCUMENT_PATTERN = re.compile(
    r""""[^"]*"|'[^']*'|(?<!\S)\d?<<-?(["']?)([A-Za-z_][\w.-]*)\1"""
)

_NumberedLines = Iterator[tuple[int, str]]


class Instruction(NamedTuple):
    """A Dockerfile instruction. `flags` are its `--name=value` options, and `text` is the rest."""

    keyword: str
    flags: Mapping[str, str]
    text: str
    location: Location


def read_instructions(repository: Repository, path: str) -> list[Instruction]:
    """Return the instructions of a Dockerfile, with continued lines joined.

    The first line that is no complete instruction becomes a note.
    """
    file = repository.read(path)
    if file is None:
        return []
    instructions = []
    invalid_lines = []
    for line, text in islice(_iter_statements(file.text), MAX_INSTRUCTIONS):
        match = _INSTRUCTION_PATTERN.match(text)
        if not (match and match[3] and _KEYWORD_PATTERN.fullmatch(match[1].upper())):
            invalid_lines.append(line)
            continue
        flags = dict(re.findall(r"--([\w-]{1,30})=(\S+)", match[2]))
        instructions.append(Instruction(match[1].upper(), flags, match[3], (path, line)))
    if invalid_lines:
        repository.add_syntax_note((file.path, invalid_lines[0]), "Dockerfile")
    return instructions


def _iter_statements(text: str) -> _NumberedLines:
    """Yield the first line and the text of each statement. An unfinished one has no text."""
    escape = "`" if _ESCAPE_DIRECTIVE_PATTERN.match(text) else "\\"
    lines = enumerate(text.split("\n"), 1)
    for number, line in lines:
        if _is_blank_or_comment(line):
            continue
        statement = _join_continued_lines(line, lines, escape).strip()
        yield number, _add_here_documents(statement, lines)


def _is_blank_or_comment(line: str) -> bool:
    return line.strip()[:1] in ("", "#")


def _join_continued_lines(first: str, lines: _NumberedLines, escape: str) -> str:
    parts = [first]
    following = (line for _, line in lines if not _is_blank_or_comment(line))
    while parts[-1].rstrip().endswith(escape):
        parts[-1] = parts[-1].rstrip().removesuffix(escape)
        parts.append(next(following, ""))
    return "".join(parts)


def _add_here_documents(statement: str, lines: _NumberedLines) -> str:
    """Return a statement with the lines of its here-documents, or "" if one has no end."""
    if not statement.upper().startswith(("RUN", "COPY", "ADD", "ONBUILD")):
        return statement
    parts = [statement]
    names = [name for _, name in _HERE_DOCUMENT_PATTERN.findall(statement) if name]
    for name in names:
        for _, line in lines:
            parts.append(line)
            if line.lstrip("\t") == name:
                break
        else:
            return ""
    return "\n".join(parts)
