"""Substitutes `$NAME` and `${NAME:-default}` in stack files as `docker stack` does.

The Docker CLI supports only the operators `-`, `:-`, `?` and `:?`. A default ends at the first `}`.
Variables come from the environment only, never from `.env`.

The real behavior is reproduced by:
- validation/behavior/docker-stack-later-variable-hides-required-one.sh
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from netsim.core.data_files import load_data_table
from netsim.core.messages import Message, message
from netsim.core.secrets import SECRET_NAME_PATTERN
from netsim.importers.stack.finding_log import FindingLog
from netsim.scenario.file_scope import FileScope
from netsim.scenario.findings import FINDING_NOT_CHECKED
from netsim.scenario.problems import PathTuple, ScenarioError
from netsim.scenario.substituted import SubstitutedValues
from netsim.scenario.text_files import read_text
from netsim.scenario.yaml_tree import Scalar, YamlEntry, YamlNode

_VARIABLE_EXPRESSION_PATTERN = r"[_a-zA-Z][_a-zA-Z0-9]*(?::?[-?][^}]*)?"
_VARIABLE_REFERENCE_PATTERN = re.compile(
    rf"\$(?:(\$)|({_VARIABLE_EXPRESSION_PATTERN})|\{{({_VARIABLE_EXPRESSION_PATTERN})\}}|())"
)
_BOOLEAN_BY_WORD = dict.fromkeys(("y", "yes", "true", "on"), True)
_BOOLEAN_BY_WORD |= dict.fromkeys(("n", "no", "false", "off"), False)
_KEYS_WITHOUT_SECRETS = frozenset(
    ("image", "deploy", "ports", "volumes", "networks", "env_file", "file", "name", "external")
)
#: Starts the stand-in for a host path or a constraint's value whose variable is not set.
UNSET_PREFIX = "unset-"


def load_compose_schema() -> Any:
    """Load `data/compose.yaml`, which describes the keys and types that stack files allow."""
    return load_data_table("compose.yaml")


@dataclass(slots=True)
class VariableInterpolator:
    """Substitutes variables in a YAML tree and tracks those that are missing.

    Attributes:
        values: The value of each variable.
        findings: Receives the errors.
        missing_variables: The variables that have neither a value nor a default, each with whether
            it is required: marked with `?` or `:?`, or needed by a constraint or mount.
        unset_variable_paths: The paths of all uses of these variables.
        substituted: The values that were used.
        incomplete_lines: The file and line of each value that lacks a variable.
        defaulted_variables: The first use of each unset variable whose default is a `deploy` value.
    """

    values: Mapping[str, str] = field(default_factory=dict, repr=False)
    findings: FindingLog = field(default_factory=FindingLog)
    missing_variables: dict[str, bool] = field(default_factory=dict)
    unset_variable_paths: dict[str, list[PathTuple]] = field(default_factory=dict)
    substituted: SubstitutedValues = field(default_factory=SubstitutedValues)
    incomplete_lines: set[tuple[str, int]] = field(default_factory=set)
    defaulted_variables: dict[str, YamlNode] = field(default_factory=dict)

    def interpolate(self, node: YamlNode, path: PathTuple = ()) -> YamlNode:
        """Return a copy of a YAML tree with its `${VARIABLE}` references replaced by their values.

        Where the Compose schema expects a number or a boolean, as for `replicas`, the resulting
        text is converted to that type.
        """
        if isinstance(node.value, dict):
            below = {
                key: YamlEntry(child.line, child.col, self.interpolate(child.value, (*path, key)))
                for key, child in node.value.items()
            }
            return node.with_value(below)
        if isinstance(node.value, list):
            items = [self.interpolate(child, (*path, k)) for k, child in enumerate(node.value)]
            return node.with_value(items)
        if not isinstance(node.value, str) or "$" not in node.value:
            return node
        text = self._interpolate_text(node, path)
        return node if text == node.value else node.with_value(self._cast_value(text, node, path))

    def _interpolate_text(self, node: YamlNode, path: PathTuple) -> str:
        """Substitute the `${VARIABLE}` references in one string.

        Like the Docker CLI, report a missing value only for the last variable in the string.
        """
        error: tuple[str, Message] | None = None
        empty: list[str] = []

        def value(match: re.Match[str]) -> str:
            nonlocal error
            if match[1]:
                return "$"
            name = match[2] or match[3]
            if not name:
                error = (
                    f"invalid interpolation format for {format_key_path_like_docker(path)}",
                    message("stack_fix.escape_dollar"),
                )
                return ""
            filled, missing = self._evaluate_expression(name)
            variable = re.split(r"\W", name)[0]
            is_unset = name == variable and name not in self.values
            if is_unset:
                self.unset_variable_paths.setdefault(name, []).append(path)
            if variable not in self.values and _may_be_part_of_secret(match, variable, path):
                if is_unset or missing:
                    self._note_unnamed_variable(node)
                return filled
            self._record_value(variable, filled, node, path)
            if missing or is_unset:
                empty.append(variable)
                self.missing_variables[variable] = bool(
                    missing or self.missing_variables.get(variable)
                )
            fix = message("stack_fix.export", from_dotenv=False, variables=[variable])
            error = (f"{format_key_path_like_docker(path)}: {missing}", fix) if missing else None
            return filled

        text = _VARIABLE_REFERENCE_PATTERN.sub(value, str(node.value))
        if error:
            self.findings.add_docker_rejection(node, *error)
        if not empty:
            return text
        self.incomplete_lines.add(node.location)
        first_empty = empty[0]
        completed = _insert_placeholder(text, path, first_empty)
        if not completed:
            return text
        if not error:
            detail = message("stack.incomplete_value", value=text, variable=first_empty)
            fix = message("stack_fix.export", from_dotenv=False, variables=[first_empty])
            self.findings.add_docker_rejection(node, detail, fix)
        self.missing_variables[first_empty] = True
        return completed

    def _note_unnamed_variable(self, node: YamlNode) -> None:
        detail = message("stack.unescaped_dollar")
        self.findings.add(FINDING_NOT_CHECKED, node, detail, message("stack_fix.escape_or_export"))
        self.incomplete_lines.add(node.location)

    def _record_value(self, variable: str, value: str, node: YamlNode, path: PathTuple) -> None:
        if variable in self.values:
            self.substituted.setdefault(node.location, {})[variable] = value
        elif value and path[2:3] == ("deploy",) and "labels" not in path:
            self.defaulted_variables.setdefault(variable, node)

    def _evaluate_expression(self, expression: str) -> tuple[str, str]:
        """Evaluate a variable expression such as `NAME:-default`.

        Returns the value and, if a required variable is missing, Docker's error message.
        """
        for sign in (":-", "-", ":?", "?"):
            name, sign_there, rest = expression.partition(sign)
            if not sign_there:
                continue
            value = self.values.get(name)
            if value is not None and (value or ":" not in sign):
                return value, ""
            if "-" in sign:
                return rest, ""
            return "", f"required variable {name} is missing a value: {rest}"
        return self.values.get(expression, ""), ""

    def _cast_value(self, text: str, node: YamlNode, path: PathTuple) -> Scalar:
        kind = _get_cast_type(path)
        if kind is None:
            return text
        value = _cast_text(text, kind)
        if value is None:
            fix = message("stack_fix.use_type", expected=kind, value=text)
            self.findings.add_docker_rejection(
                node, f"{format_key_path_like_docker(path)}: failed to cast to expected type", fix
            )
        return value


def _may_be_part_of_secret(reference: re.Match[str], variable: str, path: PathTuple) -> bool:
    """Return whether what Docker takes for a variable may be the rest of a password with a `$`."""
    text = reference.string
    is_braced = bool(reference[3])
    before = text[: reference.start()]
    starts_word = not re.search(r"[^\s=:/@,(`'\"}]$", before)
    if is_braced and (starts_word or not SECRET_NAME_PATTERN.search(f"{path[-1]} {before}")):
        return False
    if _KEYS_WITHOUT_SECRETS.intersection(path[2:3]) and "labels" not in path:
        return False
    return not (starts_word and _is_conventional(variable, path, before))


def _is_conventional(variable: str, path: PathTuple, before: str) -> bool:
    """Return whether a name looks like that of a variable, and stands where no secret would."""
    is_secret = SECRET_NAME_PATTERN.search(f"{path[-1]} {before}") or before.endswith(":")
    return not is_secret and bool(re.fullmatch(r"[A-Z]+(_[A-Z0-9]+)*", variable))


def _insert_placeholder(text: str, path: PathTuple, variable: str) -> str | None:
    """Complete a constraint or mount that an unset variable left invalid, or return None.

    Whatever the value is at deployment, it ties the service to a node, so it must not be dropped.
    """
    name = f"{UNSET_PREFIX}{variable.lower().replace('_', '-')}"[:63].rstrip("-")
    if path[2:-1] == ("deploy", "placement", "constraints"):
        rule = text.strip() or "node.labels.placement =="
        value = "manager" if rule.startswith("node.role") else name
        return f"{rule} {value}" if rule.endswith(("==", "!=")) else None
    is_mount = path[0] == "services" and path[2:-1] == ("volumes",)
    return f"/{name}{text}" if is_mount and text.startswith(":/") else None


def read_dotenv(folder: str) -> dict[str, str]:
    """Read the `.env` file in a directory. The result is empty if it cannot be read."""
    try:
        return parse_env_file(read_text(os.path.join(folder, ".env"), FileScope(folder)))
    except ScenarioError:
        return {}


def parse_env_file(text: str) -> dict[str, str]:
    """Return the values of `iter_assignments` by name."""
    return {name: value for _, name, value in iter_assignments(text)}


def iter_assignments(text: str) -> Iterator[tuple[int, str, str]]:
    """Yield the line, name and value of each `NAME=VALUE`, without `export`, quotes or comment."""
    for number, line in enumerate(text.splitlines(), 1):
        name, equals, value = line.strip().removeprefix("export ").partition("=")
        if equals and not name.startswith("#"):
            quoted = re.fullmatch(r"""(["'])(.*?)\1(?:\s+#.*)?""", value)
            yield number, name.strip(), quoted[2] if quoted else value.partition(" #")[0].strip()


def _get_cast_type(path: PathTuple) -> str | None:
    """Return the type, such as "integer", to which Docker converts a substituted value, if any."""
    for kind, patterns in load_compose_schema()["after_variables"].items():
        for parts in (pattern.split(".") for pattern in patterns):
            pairs = zip(parts, path, strict=False)
            if len(parts) == len(path) and all(wanted in ("*", key) for wanted, key in pairs):
                return str(kind)
    return None


def _cast_text(text: str, kind: str) -> Scalar:
    if kind == "boolean":
        return _BOOLEAN_BY_WORD.get(text.lower())
    try:
        return int(text) if kind == "integer" else float(text)
    except ValueError:
        return None


def format_key_path_like_docker(path: PathTuple) -> str:
    """Format a path as the Docker CLI does: `services.web.command.[]`."""
    return ".".join("[]" if isinstance(part, int) else part for part in path)
