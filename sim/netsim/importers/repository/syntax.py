"""Parses shell scripts and Dockerfiles with tree-sitter, which is imported on first use."""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal

from netsim.importers.repository.files import Location, Repository

if TYPE_CHECKING:
    from tree_sitter import Node


class SyntaxTree:
    """A parsed text that begins at `start`. Its first syntax error becomes a note."""

    def __init__(
        self,
        text: str,
        language: Literal["shell", "Dockerfile"],
        start: Location,
        repository: Repository,
    ) -> None:
        import tree_sitter_bash
        import tree_sitter_containerfile
        from tree_sitter import Language, Parser

        grammar = tree_sitter_bash if language == "shell" else tree_sitter_containerfile
        self._start = start
        self._source = f"{text}\n".encode(errors="replace")
        node = self.root = Parser(Language(grammar.language())).parse(self._source).root_node
        if node.has_error:
            while child := next((each for each in node.children if each.has_error), None):
                node = child
            repository.add_syntax_note(self.locate(node), language)

    def locate(self, node: Node) -> Location:
        """Return the file and line at which a node begins."""
        return self._start[0], self._start[1] + self._source.count(b"\n", 0, node.start_byte)


def get_text(node: Node | None) -> str:
    """Return the source text of a node, or "" for None."""
    return "" if node is None else (node.text or b"").decode(errors="replace")
