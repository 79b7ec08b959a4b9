"""Old spellings of scenario keys, values and metric names, and their translation to the new ones.

The loader translates the YAML tree and every override before anything else reads them, so the
rest of netsim sees only the new spellings.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field

from netsim.core.messages import Message, message
from netsim.scenario.problems import PathTuple, Problem, format_key_path
from netsim.scenario.yaml_tree import YamlEntry, YamlNode

# Regular expressions for the key paths of mappings that occur in several places.
_NAME_SEGMENT_PATTERN = r"\.[^.]+"
_ENDPOINT_PATH_PATTERN = rf"(services|containers|operations\[\d+\]\.update){_NAME_SEGMENT_PATTERN}"
_ROUTE_HANDLER_PATH_PATTERN = rf"{_ENDPOINT_PATH_PATTERN}(\.routes\./.*)?"
_WORKLOAD_PATH_PATTERN = rf"load{_NAME_SEGMENT_PATTERN}"
_CALL_OR_WORKLOAD_PATH_PATTERN = (
    rf"({_WORKLOAD_PATH_PATTERN}|{_ROUTE_HANDLER_PATH_PATTERN}(\.calls\[\d+\])+)"
)

#: Maps the key path of a mapping to its renamed keys, and that of a scalar to its renamed values.
#: The paths use the new spellings.
RENAMED_KEYS: dict[str, dict[str, str]] = {
    "": {"expect": "thresholds", "replications": "runs", "max_replications": "max_runs"},
    rf"nodes{_NAME_SEGMENT_PATTERN}": {"processor": "cpu_model"},
    "outside": {"entry": "load_balancer", "late": "reorder"},
    r"outside\.load_balancer": {"choose": "algorithm", "check": "healthcheck"},
    r"outside\.load_balancer\.healthcheck": {"every": "interval"},
    rf"{_ROUTE_HANDLER_PATH_PATTERN}\.work": {"wait": "io_wait"},
    rf"{_ENDPOINT_PATH_PATTERN}\.work": {"busy": "background_threads"},
    rf"{_ENDPOINT_PATH_PATTERN}\.memory": {"request": "per_request"},
    rf"{_ENDPOINT_PATH_PATTERN}\.image": {
        "start": "startup_time",
        "stop": "shutdown_time",
        "run": "job_duration",
    },
    _WORKLOAD_PATH_PATTERN: {"arrivals": "rate", "think": "think_time", "write": "write_size"},
    _CALL_OR_WORKLOAD_PATH_PATTERN: {"request": "request_size", "response": "response_size"},
    rf"{_CALL_OR_WORKLOAD_PATH_PATTERN}\.retries": {
        "doubles": "exponential",
        "after": "retry_on",
        "each": "try_all_backends",
        "same": "same_backend",
    },
    rf"{_CALL_OR_WORKLOAD_PATH_PATTERN}\.retries\.retry_on": {"no-answer": "no-response"},
    rf"{_CALL_OR_WORKLOAD_PATH_PATTERN}\.dns": {"takes": "address_selection"},
    rf"queues{_NAME_SEGMENT_PATTERN}": {"full": "overflow"},
    r"faults\[\d+\]": {"cut": "link_down"},
    # The parts of the metric names in thresholds.
    "metric": {"stations": "resources"},
    r"metric\.(bottleneck|resources)": {"utilisation": "utilization"},
    r"metric\.failover": {
        "whole": "recovery_time",
        "exit_seen": "exit_detected",
        "gossip_removed": "rerouted",
    },
}
_DEPRECATED_KEY_NAMES = frozenset(old for names in RENAMED_KEYS.values() for old in names)


def resolve_deprecated_spelling(parent: PathTuple, name: str) -> str:
    """Return the current spelling of a key or value, which is `name` unless it was renamed.

    Args:
        parent: The path of the mapping that contains the key, or the path of the value.
        name: The key or value as the user wrote it.
    """
    if name in _DEPRECATED_KEY_NAMES:
        for pattern, names in RENAMED_KEYS.items():
            if name in names and re.fullmatch(pattern, format_key_path(parent)):
                return names[name]
    return name


def rename_deprecated_keys_in_path(path: str) -> str:
    """Return a dotted key path, such as `load.users.arrivals`, in the current spelling."""
    parts: PathTuple = ()
    for key, index in re.findall(r"([^.\[]+)|\[(\d{1,9})\]", path):
        parts += (int(index) if index else resolve_deprecated_spelling(parts, key),)
    return format_key_path(parts)


@dataclass(slots=True)
class DeprecatedKeyRenamer:
    """Translates old spellings in YAML trees and records one warning for each spelling.

    Attributes:
        problems: Receives a problem for each mapping that has both spellings of a key.
        warnings: The warning about the first use of each old spelling.
    """

    problems: list[Problem]
    warnings: dict[tuple[str, str], Message] = field(default_factory=dict)

    def warn(self, old: str, new: str, file: str, line: int) -> None:
        """Record a deprecation warning that `old` is used where the current name is `new`."""
        if old != new:
            warning = message("scenario.renamed", file=file, line=line, old=old, new=new)
            self.warnings.setdefault((old, new), warning)

    def translate(self, node: YamlNode, path: PathTuple = (), *, is_override: bool = False) -> None:
        """Replace deprecated key names with the current ones in a YAML subtree, in place.

        The keys keep their order and their positions in the file.
        """
        if isinstance(node.value, str):
            new_value = (
                resolve_deprecated_spelling(path, node.value)
                if path[-1:] == ("retry_on",)
                else node.value
            )
            self.warn(node.value, new_value, node.file, 0 if is_override else node.line)
            node.value = new_value
        elif isinstance(node.value, list):
            for index, item in enumerate(node.value):
                self.translate(item, (*path, index), is_override=is_override)
        elif isinstance(node.value, dict):
            entries: dict[str, YamlEntry] = {}
            for key, entry in node.value.items():
                new_key = resolve_deprecated_spelling(path, key)
                if new_key != key and new_key in node.value:
                    position = node.file, entry.line, entry.col
                    text = f'"{key}" is the old name of "{new_key}", and both are given'
                    where, help = format_key_path((*path, key)), f'remove "{key}"'
                    self.problems.append(Problem(*position, "DUPLICATE_KEY", where, text, help))
                    continue
                self.warn(key, new_key, node.file, 0 if is_override else entry.line)
                self.translate(entry.value, (*path, new_key), is_override=is_override)
                entries[new_key] = entry
            node.value = entries
