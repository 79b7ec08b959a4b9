"""Validates a stack file as `docker stack` does, using the types in `data/compose.yaml`."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cache
from typing import NamedTuple

from netsim.core.messages import Message, message
from netsim.importers.stack.finding_log import FindingLog
from netsim.importers.stack.interpolation import load_compose_schema
from netsim.importers.stack.normalize import get_list_items, get_mapping_entries
from netsim.importers.stack.ports import parse_ports
from netsim.importers.stack.scalars import is_duration
from netsim.scenario.findings import SourceLocation
from netsim.scenario.problems import MAX_NAMES_IN_SUGGESTION, PathTuple, find_closest_name
from netsim.scenario.yaml_tree import YamlNode

_TYPE_EXPRESSION_PATTERN = re.compile(r"(?:(list|names) of )?(.+?)(?: @(3\.\d+))?")
_PYTHON_TYPES_BY_JSON_TYPE = {
    "integer": (int,),
    "number": (int, float),
    "string": (str,),
    "boolean": (bool,),
    "null": (type(None),),
    "list": (list,),
    "mapping": (dict,),
}
#: The JSON types of the values that have a format. Docker's errors name the first.
_JSON_TYPES_BY_FORMAT = {
    "duration": ["string"],
    "order": ["string"],
    "port": ["number", "string"],
    "strings": ["list"],
    "pairs": ["mapping", "list"],
    "any": list(_PYTHON_TYPES_BY_JSON_TYPE),
}
#: Types of lists whose items must be unique.
_LIST_TYPES_WITH_UNIQUE_ITEMS = ("strings", "pairs", "published")
_VALID_NAME_PATTERN = re.compile(r"[a-zA-Z0-9._-]+")


class _Type(NamedTuple):
    """One alternative of a type expression. `collection` is "list", "names" or empty."""

    name: str
    collection: str
    min_version: str

    @property
    def json_types(self) -> list[str]:
        if self.collection == "list":
            return ["list"]
        if self.collection or self.name in load_compose_schema()["kinds"]:
            return ["mapping"]
        return _JSON_TYPES_BY_FORMAT.get(self.name, [self.name])


class _Violation(NamedTuple):
    """A value that the Docker CLI rejects. `text` is the end of Docker's error message."""

    path: PathTuple
    text: str
    location: SourceLocation
    fix: Message | None = None

    @property
    def rank(self) -> tuple[int, bool]:
        """The CLI reports the deepest path, and prefers a wrong type among those."""
        depth = sum(str(key).count(".") + 1 for key in self.path or ("",))
        return -depth, not self.text.startswith("must be a ")


def parse_compose_version(version: str) -> tuple[int, ...]:
    """Parse a Compose file version, so that 3.10 sorts after 3.9."""
    return tuple(int(part) for part in version.split("."))


def check_schema(tree: YamlNode, version: str, findings: FindingLog) -> list[PathTuple]:
    """Log what Docker's schema rejects, and return the paths of the misspelled keys."""
    versions = load_compose_schema()["versions"]
    node = tree.get_child("version")
    if version not in versions and node and isinstance(node.value, str):
        fix = message("stack_fix.use_version", version=versions[-1])
        findings.add_docker_rejection(node, f"unsupported Compose file version: {version}", fix)
    validator = _Validator(version if version in versions else versions[-1])
    for each in sorted(validator.validate(tree, "file", (), tree), key=lambda each: each.rank):
        path = ".".join(map(str, each.path)) or "(root)"
        findings.add_docker_rejection(each.location, f"{path} {each.text}", each.fix)
    return validator.misspelled


def _parse_type_expression(text: str) -> list[_Type]:
    """Parse an expression such as `string | list of mount @3.2` into its alternatives."""
    matches = filter(None, map(_TYPE_EXPRESSION_PATTERN.fullmatch, text.split(" | ")))
    return [_Type(match[2], match[1] or "", match[3] or "3.0") for match in matches]


@cache
def _list_allowed_types(text: str, version: str) -> list[_Type]:
    """Return the types of an expression that a Compose file version has, without aliases."""
    allowed = []
    for kind in _parse_type_expression(text):
        if parse_compose_version(kind.min_version) <= parse_compose_version(version):
            definition = None if kind.collection else load_compose_schema()["kinds"].get(kind.name)
            is_alias = isinstance(definition, str)
            allowed += _list_allowed_types(definition, version) if is_alias else [kind]
    return allowed


@dataclass(slots=True)
class _Validator:
    version: str
    #: The paths, without list indexes, of the unknown keys that are close to a valid one.
    misspelled: list[PathTuple] = field(default_factory=list)

    def validate(
        self, node: YamlNode, expression: str, path: PathTuple, place: SourceLocation
    ) -> Iterator[_Violation]:
        """Yield the ways in which a value violates a type expression. `place` is reported."""
        allowed = _list_allowed_types(expression, self.version)
        kind = next((each for each in allowed if _has_type(node, each)), None)
        if kind is None:
            expected = allowed[0].json_types[0]
            yield _Violation(path, f"must be a {expected}", place, _suggest_type(node, expected))
        elif isinstance(node.value, list) and kind.name != "any":
            for index, item in enumerate(node.value):
                item_type = kind.name if kind.collection else "string"
                yield from self.validate(item, item_type, (*path, index), item)
            if kind.name in _LIST_TYPES_WITH_UNIQUE_ITEMS:
                yield from _find_duplicates(node.value, path, place)
        elif kind.collection:
            yield from self._validate_named_entries(node, kind, path)
        elif kind.name in load_compose_schema()["kinds"]:
            yield from self._validate_keys(node, kind.name, path)
        else:
            yield from _find_format_errors(node, kind.name, path, place)

    def _validate_named_entries(
        self, node: YamlNode, kind: _Type, path: PathTuple
    ) -> Iterator[_Violation]:
        """Validate a mapping whose keys the user chooses, such as the names of services."""
        for name, entry in get_mapping_entries(node).items():
            if " or " not in kind.name and not _VALID_NAME_PATTERN.fullmatch(name):
                text = f"Additional property {name} is not allowed"
                yield _Violation(path, text, entry.location, message("stack_fix.valid_name"))
            yield from self.validate(entry.value, kind.name, (*path, name), entry.location)

    def _validate_keys(self, node: YamlNode, kind: str, path: PathTuple) -> Iterator[_Violation]:
        schema = load_compose_schema()
        for key in schema["needed"].get(kind, ()):
            if node.get_child(key) is None:
                text = f"{key} is required"
                yield _Violation(path, text, node, message("stack_fix.add_key", key=key))
        types = schema["kinds"][kind]
        known = [key for key in types if _list_allowed_types(types[key], self.version)]
        # The loader reports these, with a better fix.
        forbidden = schema["forbidden"] if kind == "service" else ()
        for name, entry in get_mapping_entries(node).items():
            is_free = "..." in known or ("x-" in known and name.startswith("x-"))
            if name in known:
                yield from self.validate(entry.value, types[name], (*path, name), entry.location)
            elif not is_free and name not in forbidden:
                text = f"Additional property {name} is not allowed"
                fix = self._suggest_key((*path, name), types.get(name), known)
                yield _Violation(path, text, entry.location, fix)

    def _suggest_key(
        self, path: PathTuple, later_type: str | None, known: list[str]
    ) -> Message | None:
        """Return a short fix for an unknown key, which has `later_type` in a later version."""
        name = str(path[-1])
        if later_type:
            version = _parse_type_expression(later_type)[-1].min_version
            return message("stack_fix.newer_version", version=version)
        if "deploy" in known and name in load_compose_schema()["kinds"]["deploy_words"]:
            return message("stack_fix.move_under_deploy", name=name)
        if closest := find_closest_name(name, known):
            self.misspelled.append(tuple(key for key in path if isinstance(key, str)))
            return message("stack_fix.did_you_mean", name=closest)
        is_short = len(known) <= MAX_NAMES_IN_SUGGESTION
        return message("stack_fix.valid_keys", keys=known) if is_short else None


def _has_type(node: YamlNode, kind: _Type) -> bool:
    """Return whether a value has a type, whatever is inside it. As in JSON, 3.0 is an integer."""
    items = get_list_items(node)
    if kind.name == "pairs" and items and all(isinstance(each.value, dict) for each in items):
        return False  # Docker treats a list that contains only mappings as a malformed mapping.
    is_whole = isinstance(node.value, float) and node.value.is_integer()
    actual = int if is_whole else type(node.value)
    names = (name for each in kind.json_types for name in each.split(" or "))
    return any(actual in _PYTHON_TYPES_BY_JSON_TYPE[name] for name in names)


def _suggest_type(node: YamlNode, expected: str) -> Message | None:
    if expected == "string" and isinstance(node.value, (int, float)):
        return message("stack_fix.quote")
    if expected == "integer" and isinstance(node.value, str):
        return message("stack_fix.unquote")
    if expected == "list" and isinstance(node.value, dict):
        return message("stack_fix.plain_list")
    return None


def _find_duplicates(
    items: list[YamlNode], path: PathTuple, place: SourceLocation
) -> Iterator[_Violation]:
    first: dict[str, int] = {}
    for index, item in enumerate(items):
        before = first.setdefault(repr(item.to_python()), index)
        if before != index:
            text = f"array items[{before},{index}] must be unique"
            yield _Violation(path, text, place, message("stack_fix.remove_duplicate"))


def _find_format_errors(
    node: YamlNode, name: str, path: PathTuple, place: SourceLocation
) -> Iterator[_Violation]:
    """Validate a value that has the JSON type of the format `name`."""
    text = str(node.value)
    if name == "pairs":
        for key, entry in get_mapping_entries(node).items():
            if isinstance(entry.value.value, bool | dict | list):
                fix = _suggest_type(entry.value, "string")
                expected = "must be a string, number or null"
                yield _Violation((*path, key), expected, entry.location, fix)
    elif name == "duration" and not is_duration(text):
        fix = message("stack_fix.duration_unit")
        yield _Violation(path, "Does not match format 'duration'", place, fix)
    elif name == "order" and text not in ("start-first", "stop-first"):
        yield _Violation(path, 'must be one of the following: "start-first", "stop-first"', place)
    elif name == "port":
        reason = parse_ports(text)
        if isinstance(reason, str):
            fix = message("stack_fix.port_syntax", reason=reason if text.strip(":") else "empty")
            yield _Violation(path, "Does not match format 'ports'", place, fix)
