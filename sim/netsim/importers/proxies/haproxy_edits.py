"""Writes the lines of a cure into HAProxy's configuration. All other text stays as it is."""

from __future__ import annotations

import re
from collections.abc import MutableMapping

from netsim.importers.proxies.config import Directive, Upstream, select
from netsim.importers.proxies.cures import ProxyEditError, ProxyLine
from netsim.importers.proxies.rules import load_table


def write_haproxy_line(
    texts: MutableMapping[str, str], upstream: Upstream, line: ProxyLine
) -> None:
    """Add a line to one backend, or replace the line that it would repeat.

    Args:
        texts: The text of each file by the path that directives have. It is changed.
        upstream: The backend as it was read from these texts.
        line: The place `backend`, `server` or `resolvers`, and a text.

    Raises:
        ProxyEditError: The backend has no such place.
    """
    if line.place == "server":
        for server in (*upstream.servers, *upstream.backups):
            _set_options(texts, server.directive, line.text.split())
    elif line.place == "backend":
        _set_in_section(texts, upstream.servers[0].directive, line.text)
    elif name_servers := select(upstream.directives, "nameserver", "parse-resolv-conf"):
        _set_in_section(texts, name_servers[0], line.text)
    else:
        raise ProxyEditError("the backend uses no resolvers section")


def _name_keyword(line: str) -> list[str]:
    words = line.partition("#")[0].split()
    words = words[1:] if words[:1] == ["no"] else words
    return words[: 2 if words and words[0] in load_table("haproxy")["two_word_keywords"] else 1]


def _set_in_section(texts: MutableMapping[str, str], anchor: Directive, new: str) -> None:
    """Put a line into the section of a directive, in place of one with the same keyword."""
    path, number = anchor.location
    lines = texts[path].split("\n")
    own = number - 1
    sections = [[name] for name in load_table("haproxy")["sections"]]
    starts = [index for index, line in enumerate(lines) if _name_keyword(line) in sections]
    first = max(index for index in starts if index < own)
    end = min((index for index in starts if index > own), default=len(lines))
    same = [x for x in range(first, end) if _name_keyword(lines[x]) == _name_keyword(new)]
    if same:
        lines[same[-1]] = _replace_words(lines[same[-1]], new)
    else:
        ending = "\r" if lines[own].endswith("\r") else ""
        indent = lines[own][: len(lines[own]) - len(lines[own].lstrip())]
        lines.insert(own, indent + new + ending)
    texts[path] = "\n".join(lines)


def _replace_words(line: str, new: str) -> str:
    """Return a line with other words, but with its indentation and its comment."""
    words = line.partition("#")[0].strip()
    return line.replace(words, new, 1)


def _set_options(texts: MutableMapping[str, str], server: Directive, new: list[str]) -> None:
    path, number = server.location
    lines = texts[path].split("\n")
    words = lines[number - 1].partition("#")[0].strip()
    if re.search(r"""["'\\]""", words):
        raise ProxyEditError("the line has quotes")
    flags = load_table("haproxy")["server_flags"]
    pending = iter(new)
    for name in pending:
        option = name if name in flags else f"{name} {next(pending)}"
        old = rf"(?:no-)?{name}" if name in flags else rf"{name}\s+\S+"
        words, count = re.subn(rf"(?<=\s){old}(?!\S)", option, words)
        words = words if count else f"{words} {option}"
    lines[number - 1] = _replace_words(lines[number - 1], words)
    texts[path] = "\n".join(lines)
