"""Lists the commands that a shell script would run, without running any of them.

Variables, functions and conditions on known values are followed. If a condition cannot be decided,
the commands of all its branches are listed as uncertain.
"""

from __future__ import annotations

import os
import posixpath
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, NamedTuple

from netsim.core.messages import message
from netsim.importers.repository.conditions import combine, evaluate_test, match_pattern, negate
from netsim.importers.repository.files import Location, Repository, SourceFile
from netsim.importers.repository.syntax import SyntaxTree, get_text
from netsim.importers.repository.words import MAX_CHARS, UNKNOWN, Variables

if TYPE_CHECKING:
    from tree_sitter import Node

#: Bounds on the statements that are visited, and on how deeply they nest or call each other.
MAX_STEPS, MAX_NESTING = 3000, 60
_PROBES = ("grep", "command", "which", "type", "id", "pgrep", "nc", "curl", "getent")


class Command(NamedTuple):
    """A command of a script, with its words expanded.

    Attributes:
        arguments: The program and its arguments.
        environment: The variables that are set at this point.
        location: Where the command is written.
        workdir: The directory that `cd` has changed to.
        is_exec: Whether it replaces the shell.
        is_certain: Whether the script is known to reach it.
        is_background: Whether the script continues without waiting for it.
        output: `>` or `>>` and the file, if its output is redirected.
        stdin: Its here-document.
    """

    arguments: Sequence[str]
    environment: Mapping[str, str]
    location: Location
    workdir: str
    is_exec: bool = False
    is_certain: bool = True
    is_background: bool = False
    output: Sequence[str] = ()
    stdin: str = ""


class _Context(NamedTuple):
    tree: SyntaxTree
    depth: int = 0
    is_certain: bool = True
    is_background: bool = False


@dataclass(slots=True)
class Shell:
    """The state of a script.

    Attributes:
        repository: Receives the notes.
        variables: The variables and arguments.
        read: Returns a file that the script includes.
        workdir: The current directory.
        takes_all_branches: Treat every condition as undecided, as the arguments are not known.
    """

    repository: Repository
    variables: Variables
    read: Callable[[str], SourceFile | None] = lambda _: None
    workdir: str = ""
    takes_all_branches: bool = False
    _commands: list[Command] = field(default_factory=list)
    _functions: dict[str, tuple[Node, SyntaxTree]] = field(default_factory=dict)
    _ended_by: str = ""
    _steps: int = 0

    def list_commands(self, text: str, start: Location) -> list[Command]:
        """Return the external commands of a script whose first line is at `start`, in order."""
        tree = SyntaxTree(text, "shell", start, self.repository)
        self._visit(tree.root, _Context(tree))
        return self._commands

    def _visit(self, node: Node, context: _Context) -> bool | None:
        """Follow one statement, and return whether it succeeds."""
        if self._ended_by:
            return None
        self._steps += 1 + (node.end_byte - node.start_byte) // 2000
        if self._steps > MAX_STEPS or context.depth > MAX_NESTING:
            location = context.tree.locate(node)
            self._ended_by = "exit"
            detail = message("repository.too_deep", name=os.path.basename(location[0]))
            self.repository.add_note(location, detail)
            return None
        return self._visit_by_type(node, context._replace(depth=context.depth + 1))

    def _visit_by_type(self, node: Node, context: _Context) -> bool | None:
        match node.type:
            case "command":
                return self._visit_command(node, context)
            case "test_command":
                return evaluate_test(self.variables.split(get_text(node))[1:-1])
            case "negated_command":
                return negate(self._visit_all(node.children, context))
            case "list":
                return self._visit_list(node, context)
            case "variable_assignment":
                name, value = self._read_assignment(node)
                # A count that depends on an undecided condition must not pass for a fact.
                is_known = context.is_certain or not value.isdecimal()
                self.variables.values[name] = value if is_known else UNKNOWN
                return True
            case "redirected_statement":
                return self._visit_redirected(node, context)
            case _:
                return self._visit_compound(node, context)

    def _visit_compound(self, node: Node, context: _Context) -> bool | None:
        """Follow a statement that contains others. Only a plain sequence has a known result."""
        match node.type:
            case "if_statement" | "case_statement":
                self._visit_choice(node, context)
            case "for_statement":
                self._visit_loop(node, context)
            case "while_statement":
                self._visit_branch(node.children[-1:], context, condition=None)
            case "function_definition":
                self._functions[_get_field(node, "name")] = (node.children[-1], context.tree)
            case "subshell":
                self._visit_subshell(node, context)
            case "pipeline":  # The later commands only filter the output.
                self._visit(node.children[0], context)
            case _:
                return self._visit_all(node.children, context)
        return None

    def _visit_subshell(self, node: Node, context: _Context) -> None:
        """Follow a subshell, whose `cd`, assignments and `exit` do not affect its parent."""
        workdir = self.workdir
        variables = replace(self.variables, values=dict(self.variables.values))
        self._visit_all(node.children, context)
        self.workdir = workdir
        self.variables = variables
        self._ended_by = ""

    def _visit_all(self, nodes: Sequence[Node], context: _Context) -> bool | None:
        result = None
        for index, node in enumerate(nodes, 1):
            if node.is_named and node.type != "comment" and self._steps <= MAX_STEPS:
                is_detached = index < len(nodes) and nodes[index].type == "&"
                is_background = context.is_background or is_detached
                result = self._visit(node, context._replace(is_background=is_background))
        return result

    def _visit_branch(
        self, nodes: Sequence[Node], context: _Context, *, condition: bool | None
    ) -> bool | None:
        if self._ended_by:
            return None
        if condition is not None and not self.takes_all_branches:
            return self._visit_all(nodes, context) if condition else None
        result = self._visit_all(nodes, context._replace(is_certain=False))
        self._ended_by = ""
        return result

    def _visit_list(self, node: Node, context: _Context) -> bool | None:
        """Follow `A && B` or `A || B`."""
        is_or = any(each.type == "||" for each in node.children)
        count = len(self._commands)
        first = self._visit(node.children[0], context)
        if first is None and len(self._commands) > count:
            # A step such as a migration is taken to succeed. A probe such as `grep` may not.
            name = self._commands[-1].arguments[0]
            first = None if name in _PROBES or not self._commands[-1].is_certain else True
        condition = negate(first) if is_or else first
        second = self._visit_branch(node.children[-1:], context, condition=condition)
        return combine((first, second), is_or=is_or)

    def _visit_choice(self, node: Node, context: _Context) -> None:
        is_open: bool | None = True
        for matches, body in self._iter_branches(node, context):
            self._visit_branch(body, context, condition=combine((is_open, matches), is_or=False))
            is_open = combine((is_open, negate(matches)), is_or=False)

    def _iter_branches(
        self, node: Node, context: _Context
    ) -> Iterable[tuple[bool | None, list[Node]]]:
        """Yield the condition and the statements of each branch of an `if` or a `case`."""
        value = self.variables.expand(_get_field(node, "value"))
        for branch in (node, *node.children):
            parts = [each for each in branch.children if not each.type.endswith("_clause")]
            end = next((i for i, each in enumerate(parts) if each.type in ("then", ")")), 0)
            if branch.type == "case_item":
                patterns = map(self.variables.expand, map(get_text, parts[:end]))
                yield combine((match_pattern(value, p) for p in patterns), is_or=True), parts[end:]
            elif branch.type == "else_clause":
                yield True, parts
            elif branch.type == "elif_clause" or (branch is node and end):
                count = len(self._commands)
                result = self._visit_all(parts[:end], context)
                has_run = len(self._commands) > count
                if not self.takes_all_branches:
                    del self._commands[count:]
                yield (None if has_run else result), parts[end:]

    def _visit_loop(self, node: Node, context: _Context) -> None:
        text = " ".join(map(get_text, node.children_by_field_name("value")))
        for value in self.variables.expand(text).split()[:30]:
            self.variables.values[_get_field(node, "variable")] = value.replace("*", UNKNOWN)
            self._visit_branch(node.children[-1:], context, condition=None)

    def _visit_redirected(self, node: Node, context: _Context) -> bool | None:
        count = len(self._commands)
        result = self._visit(node.children[0], context)
        if len(self._commands) <= count:
            return result
        parts = [part for each in node.children[1:] for part in (each, *each.children)]
        stdin = "".join(get_text(each) for each in parts if each.type == "heredoc_body")
        for part in parts:
            if part.type != "file_redirect":
                continue
            sign = part.children[0].type
            if sign in (">", ">>"):
                output = sign, self.variables.expand(_get_field(part, "destination"))
                self._commands[-1] = self._commands[-1]._replace(output=output, stdin=stdin)
        return result

    def _read_assignment(self, node: Node) -> tuple[str, str]:
        name = _get_field(node, "name")
        text = _get_field(node, "value")
        is_array = text.startswith("(")
        value = f" {self.variables.expand(text[1:-1])}" if is_array else self.variables.expand(text)
        is_appended = any(each.type == "+=" for each in node.children)
        return name, (self.variables.values.get(name, "") * is_appended + value)[:MAX_CHARS]

    def _visit_command(self, node: Node, context: _Context) -> bool | None:
        texts = [_get_field(node, "name"), *map(get_text, node.children_by_field_name("argument"))]
        # An array is kept as one text, so its items are split again.
        words = self.variables.split(" ".join(t.strip('"') if "[@]}" in t else t for t in texts))
        match words:
            case [] | ["exec"] | ["true" | ":", *_]:
                return True
            case ["false"]:
                return False
            case ["test", *rest]:
                return evaluate_test(rest)
            case ["exit" | "return" as name, *_]:
                self._ended_by = name
            case ["shift", *rest]:
                del self.variables.arguments[: int(rest[0]) if rest in (["2"], ["3"]) else 1]
            case ["set", "--", *rest] if context.is_certain or not self.variables.arguments:
                self.variables.arguments = rest
            case ["cd" | "pushd", path]:
                self.workdir = self._resolve(path)
                return True
            case ["." | "source", path, *_]:
                if file := self.read(self._resolve(path)):
                    self._include(file.text, (file.path, 1), context)
                return True
            case ["eval", *rest]:
                self._include(" ".join(rest), context.tree.locate(node), context)
            case [name, *rest] if name in self._functions:
                body, tree = self._functions[name]
                outer, self.variables.arguments = self.variables.arguments, rest
                self._visit(body, context._replace(tree=tree))
                self.variables.arguments = outer
                self._ended_by = self._ended_by.removeprefix("return")
            case _:
                self._add_command(words, node, context)
        return None

    def _resolve(self, path: str) -> str:
        # A computed prefix is usually the directory of the script or of the project.
        known = f".{path.rpartition(UNKNOWN)[2]}" if UNKNOWN in path else path
        return posixpath.normpath(posixpath.join(self.workdir, known))[:MAX_CHARS]

    def _include(self, text: str, start: Location, context: _Context) -> None:
        tree = SyntaxTree(text, "shell", start, self.repository)
        self._visit(tree.root, context._replace(tree=tree))
        self._ended_by = self._ended_by.removeprefix("return")

    def _add_command(self, words: list[str], node: Node, context: _Context) -> None:
        own = [self._read_assignment(n) for n in node.children if n.type == "variable_assignment"]
        is_exec = words[0] == "exec" and not context.is_background
        self._commands.append(
            Command(
                words[1:] if words[0] == "exec" else words,
                self.variables.values | dict(own),
                context.tree.locate(node),
                self.workdir,
                is_exec,
                context.is_certain,
                context.is_background,
            )
        )
        self._ended_by = "exit" if is_exec else ""


def _get_field(node: Node, name: str) -> str:
    return get_text(node.child_by_field_name(name))
