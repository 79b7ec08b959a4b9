"""Lists the commands that a shell script would run, without running any of them.

Variables, functions and conditions on known values are followed. If a condition cannot be decided,
the commands of all its branches are listed as uncertain.
"""

from __future__ import annotations

import os
import posixpath
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, NamedTuple

from netsim.core.messages import message
from netsim.importers.repository.conditions import combine, evaluate_test, match_pattern, negate
from netsim.importers.repository.files import Location, Repository, SourceFile
from netsim.importers.repository.retries import EXIT, GO_ON, OnFailure, read_retry_loop
from netsim.importers.repository.syntax import SyntaxTree, get_text, list_words
from netsim.importers.repository.words import MAX_CHARS, UNKNOWN, Variables

if TYPE_CHECKING:
    from tree_sitter import Node

#: Bounds on the statements that are visited, and on how deeply they nest or call each other.
MAX_STEPS, MAX_NESTING = 3000, 60
_PROBES = ("grep", "command", "which", "type", "id", "pgrep", "nc", "curl", "getent")
#: The flags with which a shell begins or ceases to exit at the first failed command.
ERREXIT_PATTERN = re.compile(r" [-+](?:[a-z]*e[a-z]*|[a-z]*o errexit)(?!\S)")
#: Bash opens a connection for a redirection to such a path.
_SOCKET_PATTERN = re.compile(r"""[<>] ?(["']?/dev/tcp/[^\s;)&|]+)""")
_VARIABLE_PATTERN = re.compile(r"\$\{?(\w+|[@*])")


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
        is_filter: Whether it reads the output of the command before it.
        is_in_doubt: Whether its words or variables depend on something that was not followed.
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
    is_filter: bool = False
    is_in_doubt: bool = False


class _Context(NamedTuple):
    tree: SyntaxTree
    depth: int = 0
    is_certain: bool = True
    is_background: bool = False
    is_filter: bool = False
    #: What a failure does here. None leaves that to `set -e`.
    on_failure: OnFailure | None = None
    #: Whether an undecided condition guards it.
    is_optional: bool = False


@dataclass(slots=True)
class Shell:
    """The state of a script.

    Attributes:
        repository: Receives the notes.
        variables: The variables and arguments.
        read: Returns a file that the script includes.
        workdir: The current directory.
        takes_all_branches: Treat every condition as undecided, as the arguments are not known.
        exits_on_error: Whether `set -e` is in force.
        steps: The commands that the script is known to wait for, including those in conditions,
            each with what its failure does. None means that the script goes on, if it has more.
    """

    repository: Repository
    variables: Variables
    read: Callable[[str], SourceFile | None] = lambda _: None
    workdir: str = ""
    takes_all_branches: bool = False
    exits_on_error: bool = False
    steps: list[tuple[Command, OnFailure | None]] = field(default_factory=list)
    _commands: list[Command] = field(default_factory=list)
    _functions: dict[str, tuple[Node, SyntaxTree]] = field(default_factory=dict)
    _ended_by: str = ""
    _steps: int = 0
    #: The variables whose values depend on an undecided condition. "@" stands for the arguments.
    _doubtful: set[str] = field(default_factory=set)
    #: Whether code was skipped that may have set any variable.
    _has_unread_code: bool = False
    #: The outer values of the current function's `local` variables.
    _shadowed: dict[str, str | None] = field(default_factory=dict)

    def list_commands(self, text: str, start: Location) -> list[Command]:
        """Return the external commands of a script whose first line is at `start`, in order."""
        tree = SyntaxTree(text, start, self.repository)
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
                self._assign(*self._read_assignment(node), get_text(node), context)
                return True
            case "declaration_command":
                return self._visit_declaration(node, context)
            case "unset_command":
                for name in map(get_text, node.named_children):
                    self._assign(name, None, "", context)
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
                self._visit_loop(node, self._enter_loop(node, context))
            case "while_statement":
                inside = self._enter_loop(node, context)
                self._visit_loop_condition(node, inside)
                self._visit_branch(node.children[-1:], inside, condition=None)
            case "function_definition":
                self._functions[_get_field(node, "name")] = (node.children[-1], context.tree)
            case "subshell":
                self._visit_subshell(node.children, context)
            case "pipeline":
                self._visit_pipeline(node, context)
            case _:
                return self._visit_all(node.children, context)
        return None

    def _enter_loop(self, node: Node, context: _Context) -> _Context:
        retries = read_retry_loop(get_text(node), self.variables)
        return context._replace(on_failure=retries) if retries else context

    def _visit_loop_condition(self, node: Node, context: _Context) -> None:
        """Note the steps in the condition of a `while`. None of them is a main process."""
        count = len(self._commands)
        has_unread_code = self._has_unread_code
        self._visit_subshell(node.children[:-1], _test(context))
        self._has_unread_code = has_unread_code
        del self._commands[count:]

    def _visit_pipeline(self, node: Node, context: _Context) -> None:
        for part in node.named_children:
            is_filter = context.is_filter or part.prev_sibling is not None
            self._visit_subshell([part], context._replace(is_filter=is_filter))

    def _visit_subshell(self, nodes: Sequence[Node], context: _Context) -> None:
        """Follow a subshell, whose `cd`, assignments and `exit` do not affect its parent."""
        workdir = self.workdir
        variables = replace(self.variables, values=dict(self.variables.values))
        doubtful = set(self._doubtful)
        self._visit_all(nodes, context)
        self.workdir = workdir
        self._doubtful = doubtful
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
        left = context
        if is_or:
            left = _test(context, get_text(node.children[-1]))
        elif context.on_failure is None:
            left = context._replace(on_failure=_find_effect_in_chain(node))
        first = self._visit(node.children[0], left)
        return self._continue_list(first, count, node.children[-1], context, is_or=is_or)

    def _continue_list(
        self,
        first: bool | None,  # noqa: FBT001
        count: int,
        right: Node,
        context: _Context,
        *,
        is_or: bool,  # noqa: FBT001
    ) -> bool | None:
        """Follow the `right` side of a list.

        `first` is the result of its left side, and `count` the number of commands before that.
        """
        if first is None and len(self._commands) > count:
            # A step such as a migration is taken to succeed. A probe such as `grep` may not, and
            # whatever decides on a variable is a probe.
            last = self._commands[-1]
            is_probe = last.arguments[0] in _PROBES or right.type == "variable_assignment"
            first = None if is_probe or not last.is_certain else True
        condition = negate(first) if is_or else first
        if is_or and condition is None:
            context = context._replace(is_optional=True)
        second = self._visit_branch([right], context, condition=condition)
        return combine((first, second), is_or=is_or)

    def _visit_choice(self, node: Node, context: _Context) -> None:
        is_open: bool | None = True
        for matches, body in self._iter_branches(node, context):
            condition = combine((is_open, matches), is_or=False)
            inside = context._replace(is_optional=context.is_optional or condition is None)
            self._visit_branch(body, inside, condition=condition)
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
                is_negated = any(each.type == "negated_command" for each in parts[:end])
                handlers = parts[end:] if is_negated else branch.children[len(parts) - 1 : -1]
                tested = _test(context, "\n".join(map(get_text, handlers)))
                result = self._visit_all(parts[:end], tested)
                has_run = len(self._commands) > count
                if not self.takes_all_branches:
                    del self._commands[count:]
                yield (None if has_run else result), parts[end:]

    def _visit_loop(self, node: Node, context: _Context) -> None:
        text = " ".join(map(get_text, node.children_by_field_name("value")))
        for value in self.variables.expand(text).split()[:30]:
            self.variables.values[_get_field(node, "variable")] = value.replace("*", UNKNOWN)
            self._visit_branch(node.children[-1:], context, condition=None)
        self._doubtful.add(_get_field(node, "variable"))  # A `break` is not followed.

    def _visit_redirected(self, node: Node, context: _Context) -> bool | None:
        count = len(self._commands)
        result = self._visit(node.children[0], context)
        if len(self._commands) > count:
            self._record_output(node)
        for path in _SOCKET_PATTERN.findall(" ".join(map(get_text, node.children[1:]))):
            words = ["connect", self.variables.expand(path)]
            self._note_step(Command(words, {}, context.tree.locate(node), self.workdir), context)
        # The parser puts the rest of a here-document's first line into its node.
        for redirect in node.children[1:]:
            for part in redirect.children:
                if part.type == "pipeline":
                    self._visit_pipeline(part, context)
            if right := redirect.child_by_field_name("right"):
                is_or = _get_field(redirect, "operator") == "||"
                result = self._continue_list(result, count, right, context, is_or=is_or)
        return result

    def _record_output(self, node: Node) -> None:
        """Give the last command the file and the here-document of a redirected statement."""
        parts = [part for each in node.children[1:] for part in (each, *each.children)]
        stdin = "".join(get_text(each) for each in parts if each.type == "heredoc_body")
        for part in parts:
            if part.type != "file_redirect":
                continue
            sign = part.children[0].type
            if sign in (">", ">>"):
                output = sign, self.variables.expand(_get_field(part, "destination"))
                self._commands[-1] = self._commands[-1]._replace(output=output, stdin=stdin)

    def _visit_declaration(self, node: Node, context: _Context) -> bool | None:
        """Follow `export`, `local` and the like."""
        for part in node.named_children:
            if node.children[0].type == "local":
                name = get_text(part).partition("=")[0]
                self._shadowed.setdefault(name, self.variables.values.get(name))
            if part.type != "variable_assignment":
                self._has_unread_code |= UNKNOWN in self.variables.expand(get_text(part))
        return self._visit_all(
            [each for each in node.children if each.type == "variable_assignment"], context
        )

    def _assign(self, name: str, value: str | None, source: str, context: _Context) -> None:
        """Set a variable to the `value` of the text `source`, or unset it if that is None."""
        # A count that depends on an undecided condition must not pass for a fact.
        if value and value.isdecimal() and not context.is_certain:
            value = UNKNOWN
        is_settled = context.is_certain and not self._uses_doubtful_variable(source)
        if is_settled or value == UNKNOWN:
            self._doubtful.discard(name)
        else:
            self._doubtful.add(name)
        if value is None:
            self.variables.values.pop(name, None)
        else:
            self.variables.values[name] = value

    def _uses_doubtful_variable(self, text: str) -> bool:
        names = ("@" if n.isdecimal() or n == "*" else n for n in _VARIABLE_PATTERN.findall(text))
        return not self._doubtful.isdisjoint(names)

    def _read_assignment(self, node: Node) -> tuple[str, str]:
        name = _get_field(node, "name")
        text = _get_field(node, "value")
        is_array = text.startswith("(")
        value = f" {self.variables.expand(text[1:-1])}" if is_array else self.variables.expand(text)
        is_appended = any(each.type == "+=" for each in node.children)
        return name, (self.variables.values.get(name, "") * is_appended + value)[:MAX_CHARS]

    def _visit_command(self, node: Node, context: _Context) -> bool | None:
        texts = list_words(node)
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
            case ["cd" | "pushd", path]:
                self.workdir = self._resolve(path)
                return True
            case ["." | "source", path, *_]:
                self._include_file(path, context)
                return True
            case ["eval", *rest]:
                is_computed = UNKNOWN in "".join(rest)
                self._has_unread_code |= is_computed or self._uses_doubtful_variable(get_text(node))
                self._include(" ".join(rest), context.tree.locate(node), context)
            case [name, *rest] if name in self._functions:
                if self._uses_doubtful_variable(" ".join(texts)):
                    self._doubtful.add("@")
                self._call_function(name, rest, context)
            case ["shift" | "read", *_] | ["set", "--", *_]:
                self._change_variables(words, " ".join(texts), context)
            case _:
                self._add_command(words, node, context)
        return None

    def _change_variables(self, words: list[str], source: str, context: _Context) -> None:
        """Follow `read`, `shift` or `set --`. `source` is the command before its expansion."""
        name, *rest = words
        if name == "read":
            self.variables.values |= dict.fromkeys(filter(str.isidentifier, rest), UNKNOWN)
            return
        if not context.is_certain or self._uses_doubtful_variable(source):
            self._doubtful.add("@")
        if name == "shift":
            count = rest[0][:3] if rest else "1"
            del self.variables.arguments[: int(count) if count.isdecimal() else 1]
        elif context.is_certain or not self.variables.arguments:
            self.variables.arguments = rest[1:]

    def _call_function(self, name: str, arguments: list[str], context: _Context) -> None:
        body, tree = self._functions[name]
        outer_arguments = self.variables.arguments
        outer_shadowed = self._shadowed
        self.variables.arguments = arguments
        self._shadowed = {}
        self._visit(body, context._replace(tree=tree))
        for variable, value in self._shadowed.items():
            self._assign(variable, value, "", context._replace(is_certain=True))
        self.variables.arguments = outer_arguments
        self._shadowed = outer_shadowed
        self._ended_by = self._ended_by.removeprefix("return")

    def _include_file(self, path: str, context: _Context) -> None:
        if file := self.read(self._resolve(path)):
            self._include(file.text, (file.path, 1), context)
        elif not path.endswith("/activate"):  # A virtual environment only changes PATH.
            self._has_unread_code = True

    def _resolve(self, path: str) -> str:
        # A computed prefix is usually the directory of the script or of the project.
        known = f".{path.rpartition(UNKNOWN)[2]}" if UNKNOWN in path else path
        return posixpath.normpath(posixpath.join(self.workdir, known))[:MAX_CHARS]

    def _include(self, text: str, start: Location, context: _Context) -> None:
        tree = SyntaxTree(text, start, self.repository)
        self._visit(tree.root, context._replace(tree=tree))
        self._ended_by = self._ended_by.removeprefix("return")

    def _add_command(self, words: list[str], node: Node, context: _Context) -> None:
        own = [self._read_assignment(n) for n in node.children if n.type == "variable_assignment"]
        is_exec = words[0] == "exec" and not context.is_background
        is_in_doubt = self._has_unread_code or self._uses_doubtful_variable(
            " ".join(list_words(node))
        )
        self._commands.append(
            Command(
                words[1:] if words[0] == "exec" else words,
                self.variables.values | dict(own),
                context.tree.locate(node),
                self.workdir,
                is_exec,
                context.is_certain,
                context.is_background,
                is_filter=context.is_filter,
                is_in_doubt=is_in_doubt,
            )
        )
        self._note_step(self._commands[-1], context)
        self._ended_by = "exit" if is_exec else ""

    def _note_step(self, command: Command, context: _Context) -> None:
        name, *rest = command.arguments
        if name == "set" and (flag := ERREXIT_PATTERN.search(" ".join(["", *rest]))):
            self.exits_on_error = "-" in flag[0][:2]
        elif not (context.is_optional or context.is_background):
            usual = EXIT if self.exits_on_error else None
            self.steps.append((command, context.on_failure or usual))


def _test(context: _Context, handler: str = "") -> _Context:
    """Return the context of a command whose failure only leads to the code `handler`."""
    if context.on_failure and context.on_failure.retries:
        return context
    has_exit = re.search(r"\bexit\b(?! 0)", handler)
    return context._replace(on_failure=EXIT if has_exit else GO_ON)


def _find_effect_in_chain(node: Node) -> OnFailure:
    """Return what the failure of `A` in `A && B` does: `set -e` does not apply to it."""
    while node.parent and not _has_next_statement(node):
        node = node.parent
    return GO_ON if node.parent else EXIT


def _has_next_statement(node: Node) -> bool:
    following = node.next_named_sibling
    while following and (following.type == "comment" or following.type.endswith("_redirect")):
        following = following.next_named_sibling
    return following is not None and not following.type.endswith(("_clause", "case_item"))


def _get_field(node: Node, name: str) -> str:
    return get_text(node.child_by_field_name(name))
