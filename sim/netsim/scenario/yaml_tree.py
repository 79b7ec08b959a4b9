"""A safe YAML reader that records the position of every key and value.

The tree is built from PyYAML's parser events. This makes it possible to detect duplicate keys, to
limit nesting and alias expansion, and to keep tags from constructing objects. Scalars follow
YAML 1.2: only `true` and `false` are booleans, and `8080:80` and `012` are strings.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple, TypeAlias

import yaml

from netsim.core.secrets import SECRET_NAME_PATTERN
from netsim.scenario.problems import (
    PathTuple,
    Problem,
    ScenarioError,
    format_yaml_value,
    shorten_key_path,
    shorten_text,
)
from netsim.scenario.sanitize import escape_control_characters, sanitize_strings
from netsim.scenario.text_files import LineAndColumn, raise_scenario_error

MAX_VALUES_PER_DOCUMENT = 1_000_000
MAX_NESTING_DEPTH = 32

_STANDARD_TAG_PREFIX = "tag:yaml.org,2002:"
_ALLOWED_TAGS = {None, "!"} | {
    _STANDARD_TAG_PREFIX + name for name in ("str", "int", "float", "bool", "null", "map", "seq")
}
VALUE_BY_YAML_KEYWORD = {
    spelling: value
    for keyword, value in (
        ("", None),
        ("~", None),
        ("null", None),
        ("true", True),
        ("false", False),
    )
    for spelling in (keyword, keyword.title(), keyword.upper())
}
_INTEGER_PATTERN = re.compile(r"[-+]?(?:0|[1-9][0-9]{0,29})")
_FLOAT_PATTERN = re.compile(
    r"[-+]?(?:\.[0-9]{1,30}|[0-9]{1,30}(?:\.[0-9]{0,30})?)(?:[eE][-+]?[0-9]{1,4})?"
)
INF_OR_NAN_PATTERN = re.compile(r"[-+]?\.(?:inf|Inf|INF)|\.(?:nan|NaN|NAN)")
_QUOTE_WIDTH_BY_STYLE = {"'": 1, '"': 1, "|": None, ">": None}
#: Help lines for syntax errors, by a part of PyYAML's message. The first match is used.
_HELP_BY_YAML_ERROR_PART = {
    "expected ',' or '}'": 'a "{" before this point is not closed with "}", or a comma is missing',
    "expected ',' or ']'": 'a "[" before this point is not closed with "]", or a comma is missing',
    "flow node": 'a value is missing, or a "{" or "[" before this point is not closed',
    "quoted scalar found unexpected": "a quotation mark before this point is not closed",
    "unknown escape": "use single quotes around text that contains a backslash",
    "simple key": 'a key before this point needs a colon and a space after it, as in "key: value"',
    "mapping values": 'check the indentation, and put quotes around a value that contains ": "',
    "cannot start any token": "put quotes around a value that starts with this character",
    "scanning an alias": 'put quotes around a value that starts with "*"',
    "<block": "check the indentation",
}
#: The same by a text in the line of the error, or in the one before it. These take precedence.
_HELP_BY_PASTED_TEXT = {
    "```": "remove the lines with ```, which belong to the page that this was copied from",
    "\xa0": "replace the no-break space in this line or the one before it with a plain space",
}

Scalar = str | int | float | bool | None

YamlValue: TypeAlias = "Scalar | list[YamlNode] | dict[str, YamlEntry]"


class YamlDialect(NamedTuple):
    """The YAML parsing rules that differ between scenario files and Docker stack files.

    Attributes:
        convert_scalar: Converts a scalar event to a Python value.
        ignores_later_documents: Whether to ignore extra YAML documents instead of rejecting them.
        needs_text_keys: Whether a key that is a number or a boolean is an error.
    """

    convert_scalar: Callable[[yaml.ScalarEvent], Scalar]
    ignores_later_documents: bool = False
    needs_text_keys: bool = False


@dataclass(slots=True)
class YamlEntry:
    """An entry of a mapping: the position of its key, and its value."""

    line: int
    col: int
    value: YamlNode

    @property
    def location(self) -> tuple[str, int]:
        """The file and the line of the key."""
        return self.value.file, self.line

    def with_value(self, value: YamlValue) -> YamlEntry:
        """Return an entry with the same positions, whose node has another value."""
        return replace(self, value=self.value.with_value(value))


@dataclass(slots=True)
class YamlNode:
    """A YAML value with its position.

    Attributes:
        file: The file, or the command-line option, that the value comes from.
        line: The line on which the value starts, counted from 1.
        col: The column in which the value starts, counted from 1.
        value: A scalar, a list of nodes, or a mapping of keys to entries.
        size: The number of values in the subtree, with aliases expanded.
        opening_quote_length: The width of a string's opening quote, or None for a block scalar.
        text: A scalar as it was written. It distinguishes the versions 5.10 and 5.1.
    """

    file: str
    line: int
    col: int
    value: YamlValue
    size: int = 1
    opening_quote_length: int | None = 0
    text: str = ""

    @property
    def location(self) -> tuple[str, int]:
        """The file and the line."""
        return self.file, self.line

    @property
    def is_empty(self) -> bool:
        """Whether a key has no value at all, as opposed to a written `null`."""
        return self.value is None and not self.text

    def to_python(self) -> object:
        """Convert the subtree to dicts, lists and scalars."""
        if isinstance(self.value, dict):
            return {key: entry.value.to_python() for key, entry in self.value.items()}
        if isinstance(self.value, list):
            return [item.to_python() for item in self.value]
        return self.value

    def with_value(self, value: YamlValue) -> YamlNode:
        """Return a node with the same position and another value."""
        return replace(self, value=value)

    def to_entry(self, value: YamlValue) -> YamlEntry:
        """Return a mapping entry for `value` whose key and value have this node's position."""
        return YamlEntry(self.line, self.col, self.with_value(value))

    def get_child(self, part: str | int) -> YamlNode | None:
        """Return the node at a key or list index, or None if there is none."""
        if isinstance(self.value, dict) and isinstance(part, str) and part in self.value:
            return self.value[part].value
        if isinstance(self.value, list) and isinstance(part, int) and 0 <= part < len(self.value):
            return self.value[part]
        return None

    def find(self, path: PathTuple) -> YamlNode | None:
        """Return the node at a path below this one, or None if there is none."""
        child = self.get_child(path[0]) if path else self
        return child.find(path[1:]) if child is not None and path else child

    def get_value(self, *path: str | int) -> YamlValue:
        """Return the value at a path below this node, or None if there is none."""
        node = self.find(path)
        return None if node is None else node.value

    def get_children(self) -> dict[str | int, YamlNode]:
        """Return the child nodes by key or list index. A scalar has none."""
        if isinstance(self.value, dict):
            return {key: entry.value for key, entry in self.value.items()}
        return dict(enumerate(self.value)) if isinstance(self.value, list) else {}

    def find_all(self, *pattern: str) -> Iterator[tuple[PathTuple, YamlNode]]:
        """Yield the nodes that match a path, with their paths. "*" matches every key or index."""
        if not pattern:
            yield (), self
            return
        for key, child in self.get_children().items():
            if pattern[0] in ("*", key):
                yield from (((key, *path), node) for path, node in child.find_all(*pattern[1:]))

    def iter_leaves(self) -> Iterator[tuple[PathTuple, YamlNode]]:
        """Yield the scalars below this node, with their paths."""
        if not isinstance(self.value, dict | list):
            yield (), self
        for key, child in self.get_children().items():
            yield from (((key, *path), leaf) for path, leaf in child.iter_leaves())

    def get_position(self, path: PathTuple, *, of_key: bool = False) -> tuple[str, int, int]:
        """Return the file, line and column of the YAML value at a key path.

        If the path does not exist, its closest existing ancestor is used.

        The position of the value's key is returned instead if `of_key` is true, or if the value is
        a mapping, a list or null.
        """
        node = self
        position = (self.file, self.line, self.col)
        for depth, part in enumerate(path, 1):
            child = node.get_child(part)
            if child is None:
                break
            is_scalar = not isinstance(child.value, dict | list | None)
            use_key = of_key or depth < len(path) or not is_scalar
            start = node.value[str(part)] if use_key and isinstance(node.value, dict) else child
            node = child
            position = (child.file, start.line, start.col)
        return position

    def create_problem(
        self,
        path: PathTuple,
        code: str,
        message: str,
        help: str | None = None,
        *,
        of_key: bool = False,
    ) -> Problem:
        """Create a validation error (`Problem`) with the file position of the value at a key path.

        If `of_key` is true, the error points at the key instead of its value.
        """
        return Problem(
            *self.get_position(path, of_key=of_key), code, shorten_key_path(path), message, help
        )


def _convert_scalar(event: yaml.ScalarEvent) -> Scalar:
    """Convert a YAML scalar to a Python string, number, boolean or None, following YAML 1.2.

    Quoted, block and tagged scalars are always strings.
    """
    text: str = event.value
    if not event.implicit[0] or event.style in _QUOTE_WIDTH_BY_STYLE:
        return text
    if _INTEGER_PATTERN.fullmatch(text):
        return int(text)
    if _FLOAT_PATTERN.fullmatch(text) and not text.lstrip("+-").isdigit():
        return float(text)
    if INF_OR_NAN_PATTERN.fullmatch(text):
        return float(text.replace(".", ""))
    return VALUE_BY_YAML_KEYWORD.get(text, text)


SCENARIO_DIALECT = YamlDialect(_convert_scalar)


def parse_yaml(
    text: str, file: str, problems: list[Problem], *, dialect: YamlDialect = SCENARIO_DIALECT
) -> YamlNode:
    """Parse a YAML document into a tree.

    Args:
        text: The document.
        file: The file name to record in the nodes and problems.
        problems: Receives the problems that still leave a usable tree, such as duplicate keys.
        dialect: How to read scalars and further documents.

    Returns:
        The root node.

    Raises:
        ScenarioError: The text is empty, is not valid YAML, or exceeds a size limit.
    """
    # libyaml is ten times faster, but its error messages are less clear.
    if hasattr(yaml, "CSafeLoader"):
        builder = _TreeBuilder(file, [], dialect)
        with suppress(yaml.YAMLError, ValueError, OverflowError):
            tree = builder.build(yaml.parse(text, yaml.CSafeLoader))
            problems += builder.problems
            return tree
    return parse_without_libyaml(text, file, problems, dialect)


def parse_without_libyaml(
    text: str, file: str, problems: list[Problem], dialect: YamlDialect = SCENARIO_DIALECT
) -> YamlNode:
    """Parse a document with PyYAML's pure-Python parser. See `parse_yaml`."""
    loader: Any = yaml.SafeLoader("")
    try:
        # This parser refuses tabs that YAML allows: those after the indentation.
        loader = yaml.SafeLoader(re.sub(r"(?m)\S.*|^[ \t]+(?=#|$)", _replace_tabs, text))
        return _TreeBuilder(file, problems, dialect).build(iter(loader.get_event, None))
    except ScenarioError:
        raise
    except (yaml.YAMLError, ValueError, OverflowError) as error:
        mark = getattr(error, "problem_mark", None) or loader
        position = mark.line + 1, mark.column + 1
        reason = getattr(error, "problem", None) or "invalid character or escape sequence"
        if "'\\t'" in reason:
            raise_scenario_error(
                file, "TAB", "YAML does not allow a tab here", position, "use spaces instead"
            )
        context = getattr(error, "context", None)
        lines = "\n".join(text.split("\n")[max(0, mark.line - 1) : mark.line + 1])
        reason = reason.replace("'<stream end>'", "the end of the file")
        prefix = f"invalid YAML {context}" if str(context).startswith("while") else "invalid YAML"
        help = next(
            (
                hint
                for part, hint in _HELP_BY_YAML_ERROR_PART.items()
                if part in f"{context} {reason}"
            ),
            None,
        )
        help = next((hint for part, hint in _HELP_BY_PASTED_TEXT.items() if part in lines), help)
        raise_scenario_error(file, "SYNTAX", f"{prefix}: {reason[:200]}", position, help)
    finally:
        loader.dispose()


def _replace_tabs(match: re.Match[str]) -> str:
    return match[0].replace("\t", " ")


@dataclass(slots=True)
class _UnfinishedYamlCollection:
    """A mapping or list whose end the parser has not reached yet.

    Attributes:
        key: The most recent key of a mapping, or None if that key was invalid.
        expects_key: Whether the next node of a mapping is a key rather than a value.
        pending_merge_mappings: The mappings that `<<` merges into this one when it ends.
    """

    node: YamlNode
    anchor: str | None
    key: tuple[str, LineAndColumn] | None = None
    expects_key: bool = True
    pending_merge_mappings: list[dict[str, YamlEntry]] = field(default_factory=list)


class _TreeBuilder:
    """Builds a tree of `YamlNode` objects from the events of PyYAML's parser, without recursion."""

    def __init__(self, file: str, problems: list[Problem], dialect: YamlDialect) -> None:
        self.file = file
        self.dialect = dialect
        self.problems = problems
        self.anchors: dict[str | None, YamlNode] = {}
        self.stack: list[_UnfinishedYamlCollection] = []
        self.root: YamlNode | None = None
        self.value_count = 0

    def build(self, events: Iterator[yaml.Event]) -> YamlNode:
        """Consume the events and return the root node."""
        for event in events:
            assert event.start_mark is not None
            position = event.start_mark.line + 1, event.start_mark.column + 1
            if (tag := getattr(event, "tag", None)) not in _ALLOWED_TAGS:
                name = format_yaml_value(str(tag).replace(_STANDARD_TAG_PREFIX, "!!"))
                name = "in this value" if self._may_be_in_secret() else name
                self._report("TAG", f"the YAML tag {name} is not supported", position, "remove it")
            if isinstance(event, yaml.DocumentStartEvent) and self.root is not None:
                if self.dialect.ignores_later_documents:
                    break
                text, help = "the file has a second YAML document", "put it in a separate file"
                raise_scenario_error(self.file, "DOCUMENTS", text, position, help)
            elif isinstance(event, yaml.AliasEvent):
                self._attach(self._resolve_alias(event.anchor, position), position)
            elif isinstance(event, yaml.ScalarEvent):
                self._add_scalar(event, position)
            elif isinstance(event, yaml.CollectionStartEvent):
                if len(self.stack) >= MAX_NESTING_DEPTH:
                    text = f"values are nested more than {MAX_NESTING_DEPTH} levels deep"
                    raise_scenario_error(self.file, "TOO_DEEP", text, position)
                is_mapping = isinstance(event, yaml.MappingStartEvent)
                node = YamlNode(self.file, *position, {} if is_mapping else [])
                self.stack.append(_UnfinishedYamlCollection(node, event.anchor))
            elif isinstance(event, yaml.CollectionEndEvent):
                self._close_collection(self.stack.pop())
        if self.root is None or self.root.value is None:
            raise_scenario_error(self.file, "EMPTY", "the file is empty")
        return self.root

    def _add_scalar(self, event: yaml.ScalarEvent, position: LineAndColumn) -> None:
        value = self.dialect.convert_scalar(event)
        if isinstance(value, str):
            value = escape_control_characters(value)
            if not value.isascii() and re.search("[\ud800-\udfff]", value):
                raise_scenario_error(
                    self.file, "BINARY", "the string contains a Unicode surrogate", position
                )
        quote = _QUOTE_WIDTH_BY_STYLE.get(event.style or "", 0)
        text = escape_control_characters(event.value)
        node = YamlNode(self.file, *position, value, opening_quote_length=quote, text=text)
        if event.anchor:
            self.anchors[event.anchor] = node
        self._attach(node, position)

    def _close_collection(self, collection: _UnfinishedYamlCollection) -> None:
        node = collection.node
        for entries in collection.pending_merge_mappings:
            assert isinstance(node.value, dict)
            for key, entry in entries.items():
                if key not in node.value:
                    node.value[key] = entry
                    self._add_child_size(node, entry.value, (node.line, node.col))
        if collection.anchor:
            self.anchors[collection.anchor] = node
        self._attach(node, (node.line, node.col))

    def _attach(self, node: YamlNode, position: LineAndColumn) -> None:
        """Add a finished YAML node to the enclosing list or mapping, or make it the root."""
        self.value_count += 1
        if self.value_count > MAX_VALUES_PER_DOCUMENT:
            raise_scenario_error(
                self.file,
                "TOO_LARGE",
                f"the file has more than {MAX_VALUES_PER_DOCUMENT} values",
                position,
            )
        if not self.stack:
            self.root = node
            return
        parent = self.stack[-1]
        if isinstance(parent.node.value, list):
            parent.node.value.append(node)
            self._add_child_size(parent.node, node, position)
        elif parent.expects_key:
            parent.key = self._read_key(node, position)
        elif parent.key is not None:
            self._add_entry(parent, *parent.key, node)
        parent.expects_key = not parent.expects_key

    def _read_key(
        self, node: YamlNode, position: LineAndColumn
    ) -> tuple[str, LineAndColumn] | None:
        if isinstance(node.value, dict | list | None):
            text = f"expected a name as the key, got {format_yaml_value(node.to_python())}"
            self._report("BAD_KEY", text, position)
            return None
        if self.dialect.needs_text_keys and not isinstance(node.value, str):
            self._report("BAD_KEY", "a key is not a string; put it in quotes", position)
        return sanitize_strings(node.value if isinstance(node.value, str) else node.text), position

    def _add_entry(
        self, parent: _UnfinishedYamlCollection, key: str, position: LineAndColumn, node: YamlNode
    ) -> None:
        entries = parent.node.value
        assert isinstance(entries, dict)
        if key == "<<":
            for source in node.value if isinstance(node.value, list) else [node]:
                if isinstance(source.value, dict):
                    parent.pending_merge_mappings.append(source.value)
                else:
                    text = (
                        f"expected a mapping to merge, got {format_yaml_value(source.to_python())}"
                    )
                    self._report("WRONG_TYPE", text, position, key=key)
        elif key in entries:
            text = f"duplicate key {format_yaml_value(key)}"
            help = f"remove this one or the one on line {entries[key].line}"
            self._report("DUPLICATE_KEY", text, position, help, key)
        else:
            entries[key] = YamlEntry(*position, node)
            self._add_child_size(parent.node, node, position)

    def _add_child_size(self, parent: YamlNode, child: YamlNode, position: LineAndColumn) -> None:
        parent.size += child.size
        if parent.size > MAX_VALUES_PER_DOCUMENT:
            text = f"the YAML aliases (*NAME) expand to more than {MAX_VALUES_PER_DOCUMENT} values"
            raise_scenario_error(self.file, "ALIAS_BOMB", text, position)

    def _resolve_alias(self, anchor: str | None, position: LineAndColumn) -> YamlNode:
        name = shorten_text(anchor or "")
        if anchor not in self.anchors and any(outer.anchor == anchor for outer in self.stack):
            raise_scenario_error(
                self.file,
                "ALIAS_CYCLE",
                f'the YAML alias "*{name}" refers to itself',
                position,
                f'move it out of the value that has the anchor "&{name}"',
            )
        if anchor not in self.anchors and self._may_be_in_secret():
            help = _HELP_BY_YAML_ERROR_PART["scanning an alias"]
            raise_scenario_error(self.file, "UNKNOWN_ALIAS", "unknown YAML alias", position, help)
        if anchor not in self.anchors:
            help = f'define the anchor "&{name}" before this line'
            raise_scenario_error(
                self.file, "UNKNOWN_ALIAS", f'unknown YAML alias "*{name}"', position, help
            )
        return self.anchors[anchor]

    def _may_be_in_secret(self) -> bool:
        """Return whether the next value may be a password that only lacks its quotes."""
        keys = [outer.key[0] for outer in self.stack if outer.key]
        is_variable = keys[-2:-1] == ["environment"] and keys[-1] != "<<"
        return is_variable or any(map(SECRET_NAME_PATTERN.search, keys[-1:]))

    def _report(
        self, code: str, text: str, position: LineAndColumn, help: str | None = None, key: str = ""
    ) -> None:
        """Record a YAML error at a line and column, without stopping the parser.

        If the error concerns a key of the mapping that is being parsed, `key` names that key.
        """
        parents = (
            len(outer.node.value) if isinstance(outer.node.value, list) else (outer.key or "?")[0]
            for outer in self.stack[:-1]
        )
        path = shorten_key_path([*parents, key]) if key else ""
        self.problems.append(Problem(self.file, *position, code, path, text, help))
