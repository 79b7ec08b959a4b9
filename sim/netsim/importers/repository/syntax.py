"""Parses shell scripts with tree-sitter, which is imported on first use.

tree-sitter-bash 0.25.1 builds two kinds of wrong trees without reporting an error. It can continue
a command on the next line, and it takes the words after a redirection for a part of it. This module
corrects both.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise
from typing import TYPE_CHECKING

from netsim.importers.repository.files import Location, Repository

if TYPE_CHECKING:
    from tree_sitter import Node

#: A script is parsed again for each missed end of a command, at most this many times.
MAX_REPAIRS = 30
#: The nodes that a line break ends.
_SINGLE_LINE_TYPES = ("command", "declaration_command", "unset_command", "file_redirect")
#: The nodes whose redirections belong to their last command.
_CHAIN_TYPES = ("list", "pipeline", "negated_command")


class SyntaxTree:
    """A parsed script that begins at `start`. Its first syntax error becomes a note."""

    def __init__(self, text: str, start: Location, repository: Repository) -> None:
        import tree_sitter_bash
        from tree_sitter import Language, Parser

        parser = Parser(Language(tree_sitter_bash.language()))
        self._start = start
        self._source = f"{text}\n".encode(errors="replace")
        for _ in range(MAX_REPAIRS):
            self.root = parser.parse(self._source).root_node
            cut_off = min(self._iter_missed_ends(), key=lambda node: node.end_byte, default=None)
            if cut_off is None:
                break
            end = cut_off.end_byte
            self._source = self._source[:end] + b";" + self._source[end:]
        if error := cut_off or _find_error(self.root):
            repository.add_syntax_note(self.locate(error), "shell")

    def _iter_missed_ends(self) -> Iterator[Node]:
        """Yield each last word of a line whose command the parser continued on the next line."""
        pending = [self.root]
        while pending:
            node = pending.pop()
            pending += node.children
            if node.type not in _SINGLE_LINE_TYPES:
                continue
            for word, following in pairwise(node.children):
                gap = self._source[word.end_byte : following.start_byte].replace(b"\\\n", b"")
                if b"\n" in gap or following.type == "comment":
                    yield word

    def locate(self, node: Node) -> Location:
        """Return the file and line at which a node begins."""
        return self._start[0], self._start[1] + self._source.count(b"\n", 0, node.start_byte)


def _find_error(root: Node) -> Node | None:
    """Return the innermost node of the first syntax error, if there is one."""
    if not root.has_error:
        return None
    node = root
    while child := next((each for each in node.children if each.has_error), None):
        node = child
    return node


def list_words(command: Node) -> list[str]:
    """Return the source text of a command's name and arguments, without its redirections."""
    words = [*command.children_by_field_name("name"), *command.children_by_field_name("argument")]
    statement = command
    while statement.parent and statement.parent.type in _CHAIN_TYPES and not statement.next_sibling:
        statement = statement.parent
    redirects = command.children_by_field_name("redirect")
    if statement.parent and statement.parent.type == "redirected_statement":
        redirects += statement.parent.children[1:]
    for redirect in redirects:
        words += _list_words_after(redirect)
    return [get_text(word) for word in sorted(words, key=lambda word: word.start_byte)]


def _list_words_after(redirect: Node) -> list[Node]:
    words = redirect.children_by_field_name("destination")[1:]
    words += redirect.children_by_field_name("argument")
    for inner in redirect.children_by_field_name("redirect"):
        words += _list_words_after(inner)
    return words


def get_text(node: Node | None) -> str:
    """Return the source text of a node, or "" for None."""
    return "" if node is None else (node.text or b"").decode(errors="replace")
