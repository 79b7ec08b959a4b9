"""Changes one value in a YAML document, and leaves the rest of its text as it is.

An edit replaces a span of the text, at positions that PyYAML's parser reports. The result is parsed
again, and must differ from the original in that value alone. Other users of an anchor therefore
keep their values.

Round-trip libraries are not used because they reformat other lines.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any, Literal

import yaml

from netsim.core.errors import NetsimError

KeyPath = tuple[str | int, ...]
MERGE_KEY = "<<"
_PROPERTIES_PATTERN = re.compile(r"(?:[&!]\S*\s*)*")


class YamlEditError(NetsimError):
    """A value cannot be changed without also changing another one."""


@dataclass(eq=False)
class Span:
    """A YAML node and its place in the text.

    Attributes:
        kind: The kind of node.
        start: The offset of its first character, after any anchor or tag.
        end: The offset after its last character, without trailing comments.
        source: A scalar or alias as it is written.
        value: The text of a scalar.
        anchor: The name that it defines, if any.
        is_flow: Whether a collection is written in brackets or braces.
        keys: The keys of a mapping.
        items: The values of a mapping, the items of a list, or the target of an alias.
    """

    kind: Literal["scalar", "mapping", "list", "alias"]
    start: int
    end: int
    source: str = ""
    value: str = ""
    anchor: str | None = None
    is_flow: bool = False
    keys: list[Span] = field(default_factory=list)
    items: list[Span] = field(default_factory=list)

    @property
    def target(self) -> Span:
        """The node itself, or the one that an alias refers to."""
        return self.items[0] if self.kind == "alias" else self

    def list_own_children(self) -> dict[str | int, Span]:
        """Return the children that are written in this node, by key or index."""
        keys = [key.value for key in self.keys] or range(len(self.items))
        return dict(zip(keys, self.items, strict=True))

    def list_children(self) -> dict[str | int, Span]:
        """Return the children by key or index, including those that `<<` merges in."""
        children = self.target.list_own_children()
        if merged := children.pop(MERGE_KEY, None):
            for source in merged.target.items if merged.target.kind == "list" else [merged]:
                children = source.list_children() | children
        return children

    def find(self, path: KeyPath) -> Span | None:
        """Return the node at a path, following aliases and merge keys."""
        child = self.list_children().get(path[0]) if path else None
        return (child and child.find(path[1:])) if path else self.target

    def format_flow(self) -> str:
        """Return the node as one line of YAML."""
        return _format_flow(self)

    def to_data(self) -> Any:
        """Convert the node to dicts, lists and strings."""
        children = {key: child.to_data() for key, child in self.list_children().items()}
        forms = {"scalar": self.target.value, "mapping": children, "list": [*children.values()]}
        return forms[self.target.kind]


@lru_cache(maxsize=4)  # One edit reads the old and the new text several times.
def parse_spans(text: str) -> Span:
    """Return the root node of the first document in a text. Callers must not change it.

    Raises:
        YamlEditError: The text is not valid YAML.
    """
    events = yaml.parse(text.replace("\t", " "), yaml.SafeLoader)  # It refuses valid tabs.
    anchors = dict[str, Span]()

    def read(event: Any) -> Span:
        start = event.start_mark.index
        end = event.end_mark.index
        if isinstance(event, yaml.AliasEvent):
            return Span("alias", start, end, text[start:end], items=[anchors[str(event.anchor)]])
        if isinstance(event, yaml.ScalarEvent):
            source = _PROPERTIES_PATTERN.sub("", text[start:end], count=1)
            start = end - len(source)
            source = source.rstrip()
            node = Span("scalar", start, start + len(source), source, event.value)
        else:
            node = read_collection(event)
        if event.anchor:
            node.anchor = event.anchor
            anchors[event.anchor] = node
        return node

    def read_collection(event: Any) -> Span:
        items = []
        last = next(events)
        while not isinstance(last, yaml.CollectionEndEvent):
            items.append(read(last))
            last = next(events)
        is_mapping = isinstance(event, yaml.MappingStartEvent)
        opened = event.end_mark.index
        if event.flow_style:
            start = opened - 1
            end = getattr(last.end_mark, "index", 0)
        else:  # The event of a list that is not indented ends after its first dash.
            start = text.rfind("-", 0, opened + 1)
            end = items[-1].end
            start = items[0].start if is_mapping else start
        node = Span("mapping" if is_mapping else "list", start, end, is_flow=event.flow_style)
        node.keys, node.items = (items[::2], items[1::2]) if is_mapping else ([], items)
        return node

    try:
        return read(next(each for each in events if isinstance(each, yaml.NodeEvent)))
    except (yaml.YAMLError, KeyError, StopIteration) as error:
        raise YamlEditError(f"invalid YAML: {error}") from None


def set_value(text: str, path: KeyPath, value: str | None) -> str:
    """Return a YAML document with another value at a path.

    Args:
        text: The document.
        path: Keys and list indexes. Missing mappings are created, and the index after the last item
            of a list appends to it.
        value: The new value in YAML's flow style, or None to remove the key or item.

    Raises:
        YamlEditError: The edit would change another value too.
    """
    old = parse_spans(text)
    new = None if value is None else parse_spans(f"- {value}\n").items[0]
    expected = _replace_data(old.to_data(), path, new and new.to_data())
    results = []
    for edit in (_write_and_restore_others, _write_beside_anchor):
        with suppress(YamlEditError):
            edited = edit(text, path, new, expected)
            if parse_spans(edited).to_data() == expected:
                results.append(edited)
    if not results:
        raise YamlEditError(f"cannot change {'.'.join(map(str, path))} and nothing else")
    lines = set(text.splitlines())
    return min(results, key=lambda each: len(lines.symmetric_difference(each.splitlines())))


def _replace_data(data: Any, path: KeyPath, value: Any) -> Any:
    if not path:
        return value
    is_list = isinstance(path[0], int)
    children: dict[Any, Any] = dict(enumerate(data)) if isinstance(data, list) else {}
    children = dict(data) if isinstance(data, dict) else children
    children[path[0]] = _replace_data(children.get(path[0]), path[1:], value)
    children = {key: child for key, child in children.items() if child is not None}
    return list(children.values()) if is_list else children


def _write_and_restore_others(text: str, path: KeyPath, new: Span | None, expected: Any) -> str:
    """Write a value in place, then give the other users of its anchors their old values."""
    old = parse_spans(text)
    text = _write(text, path, new)
    for other in list(_list_differences(parse_spans(text).to_data(), expected)):
        is_on_path = other == path[: len(other)]
        value = None if is_on_path else old.find(other)
        if not value:
            raise YamlEditError("the edit missed its target")
        text = _write(text, other, value)
    return text


def _list_differences(actual: Any, expected: Any) -> Iterator[KeyPath]:
    if isinstance(actual, dict) and isinstance(expected, dict) and actual.keys() == expected.keys():
        for key in actual:
            yield from ((key, *path) for path in _list_differences(actual[key], expected[key]))
    elif actual != expected:
        yield ()


def _write_beside_anchor(text: str, path: KeyPath, new: Span | None, _: Any) -> str:
    """Move the first anchored mapping on a path under a merge key, and override the value."""
    node: Span | None = parse_spans(text)
    for key in path:
        node = node and node.list_own_children().get(key)
        if node and node.anchor and node.kind == "mapping":
            start = text.rindex(f"&{node.anchor}", 0, node.start)
            body = text[start : node.end]
            indent = " " * _get_column(text, node.start)
            if node.is_flow:
                return _write(f"{text[:start]}{{<<: {body}}}{text[node.end :]}", path, new)
            body = re.sub(r"\n(?=[^\r\n])", "\n" + " " * _get_indent_step(text), body)
            head = f"{text[:start].rstrip()}{_get_newline(text)}{indent}"
            return _write(f"{head}<<: {body}{text[node.end :]}", path, new)
    raise YamlEditError("there is no anchor on the path")


def _write(text: str, path: KeyPath, new: Span | None) -> str:
    """Write a value. Aliases and merged values on its path are first copied."""
    parent = parse_spans(text)
    for depth, key in enumerate(path):
        rest = path[depth + 1 :]
        child = parent.list_own_children().get(key)
        if child is None:
            inherited = parent.list_children().get(key) if rest else None
            if inherited:
                return _write(_insert(text, parent, key, _refer_to(inherited)), path, new)
            return _insert(text, parent, key, _nest(rest, new))
        if not rest and new is None:
            return _remove(text, parent, child)
        if not rest or child.target.kind == "scalar":
            return _replace(text, parent, child, _nest(rest, new))
        if child.kind == "alias":
            copy = _nest((MERGE_KEY,), child) if child.target.kind == "mapping" else child.target
            return _write(_replace(text, parent, child, copy), path, new)
        parent = child
    raise YamlEditError("the path is empty")


def _refer_to(node: Span) -> Span:
    return Span("alias", 0, 0, f"*{node.anchor}", items=[node]) if node.anchor else node


def _nest(path: KeyPath, node: Span | None) -> Span:
    if node is None:
        raise YamlEditError("a merged key cannot be removed")
    for key in reversed(path):
        keys = [Span("scalar", 0, 0, key, key)] if isinstance(key, str) else []
        node = Span("mapping" if keys else "list", 0, 0, keys=keys, items=[node])
    return node


def _replace(text: str, parent: Span, old: Span, new: Span) -> str:
    head = text[: old.start]
    tail = text[old.end :]
    if _is_block(new) and parent.kind == "mapping" and not (parent.is_flow or _is_block(old)):
        step = _get_indent_step(text)
        lines = _format_block(new, _get_column(text, parent.start) + step, step)
        return _add_lines(head.rstrip(" ") + tail, len(head.rstrip(" ")), lines)
    # Only the text of a block scalar has the indentation that its place needs.
    keeps_lines = "\n" in old.source and "\n" in new.source
    source = new.source if keeps_lines else _format_flow(new, is_nested=parent.is_flow)
    if old.source.startswith("'") and source[0] == '"' and not re.search(r"['\\]", source):
        source = f"'{new.value}'"
    if _is_block(old) or not (old.source or old.is_flow):
        head = head.rstrip() + " "
    return head + source + tail


def _insert(text: str, parent: Span, key: str | int, new: Span) -> str:
    entry = _nest((key,), new)
    if entry.kind != parent.kind:
        raise YamlEditError(f"expected a {entry.kind}")
    if not parent.is_flow:
        lines = _format_block(entry, _get_column(text, parent.start), _get_indent_step(text))
        return _add_lines(text, parent.end, lines)
    at = parent.items[-1].end if parent.items else parent.start + 1
    separator = ", " if parent.items else ""
    return text[:at] + separator + _format_flow(entry)[1:-1] + text[at:]


def _remove(text: str, parent: Span, child: Span) -> str:
    index = parent.items.index(child)
    starts = [each.start for each in parent.keys or parent.items]
    if len(starts) == 1:
        head = text[: parent.start] if parent.is_flow else text[: parent.start].rstrip() + " "
        return head + ("{}" if parent.keys else "[]") + text[parent.end :]
    if not parent.is_flow:
        start = text.rfind("\n", 0, starts[index]) + 1
        return text[:start] + text[child.end :].partition("\n")[2]
    if index:
        return text[: parent.items[index - 1].end] + text[child.end :]
    return text[: starts[0]] + text[starts[1] :]


def _add_lines(text: str, after: int, lines: list[str]) -> str:
    """Insert lines below the line that contains the offset `after`."""
    at = after + len(re.split(r"\r?\n", text[after:], maxsplit=1)[0])
    return text[:at] + "".join(_get_newline(text) + line for line in lines) + text[at:]


def _is_block(node: Span) -> bool:
    return node.kind in ("mapping", "list") and not node.is_flow


def _format_flow(node: Span, *, is_nested: bool = False) -> str:
    if node.kind in ("scalar", "alias"):
        is_plain = node.source[:1] not in "'\""
        is_ambiguous = is_nested and is_plain and re.search(r"[,\[\]{}?]", node.source)
        return json.dumps(node.value) if is_ambiguous or "\n" in node.source else node.source
    items = [_format_flow(_refer_to(each), is_nested=True) for each in node.items]
    if node.kind == "list":
        return f"[{', '.join(items)}]"
    pairs = (f"{key.source}: {item}" for key, item in zip(node.keys, items, strict=True))
    return f"{{{', '.join(pairs)}}}"


def _format_block(node: Span, indent: int, step: int) -> list[str]:
    lines = []
    for index, item in enumerate(map(_refer_to, node.items)):
        head = " " * indent + (f"{node.keys[index].source}:" if node.keys else "-")
        if node.keys and _is_block(item):
            lines += [head, *_format_block(item, indent + step, step)]
        else:
            lines.append(f"{head} {_format_flow(item)}".rstrip())
    return lines


def _get_column(text: str, offset: int) -> int:
    return offset - text.rfind("\n", 0, offset) - 1


def _get_indent_step(text: str) -> int:
    first = re.search(r"(?m)^( +)[^\s#-]", text)
    return len(first[1]) if first else 2


def _get_newline(text: str) -> str:
    return "\r\n" if "\r\n" in text else "\n"
