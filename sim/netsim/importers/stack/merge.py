"""Merges stack files by the rules of `docker stack deploy -c A -c B`.

The later file wins key by key, but an empty string, 0 or false does not override. Most lists are
concatenated, including constraints and the arguments of a health check's test.

Source: docker/cli, cli/compose/loader/merge.go.
"""

from __future__ import annotations

import re
from dataclasses import replace

from netsim.importers.stack.normalize import at, items, listed
from netsim.scenario.yaml_tree import YamlEntry, YamlNode

#: Lists in which a later item replaces an earlier one that has the same value for this key.
_BY = {"ports": "published", "volumes": "target", "configs": "source", "secrets": "source"}
#: Lists that replace the earlier list.
_WHOLE = ("command", "entrypoint")
#: Numbers for which 0 does override.
_COUNTS = ("replicas", "parallelism", "max_attempts", "retries")
#: Mappings in which an empty string does override.
_EMPTY_TOO = ("labels", "sysctls", "options")
#: Durations, for which zero does not override.
_TIMES = ("delay", "window", "monitor", "interval", "timeout", "start_period", "start_interval")
_ZERO = re.compile(r"(0+(\.0*)?(ns|us|µs|ms|s|m|h)?)+")


def merged_services(base: dict[str, YamlEntry], over: dict[str, YamlEntry]) -> dict[str, YamlEntry]:
    """Merge the normalized services of a later file over those of an earlier one."""
    services = dict(base)
    for name, entry in over.items():
        first = base.get(name)
        services[name] = (
            entry if first is None else replace(entry, value=_service(first.value, entry.value))
        )
    return dict(sorted(services.items()))


def _service(base: YamlNode, over: YamlNode) -> YamlNode:
    return at(over, _words(base, over))


def _words(base: YamlNode, over: YamlNode, name: str = "") -> dict[str, YamlEntry]:
    words = dict(items(base))
    for key, entry in items(over).items():
        first = words.get(key)
        words[key] = (
            entry
            if first is None
            else replace(entry, value=_value(key, first.value, entry.value, name))
        )
        if first is not None and words[key].value is first.value:
            words[key] = first
    for key, word in _BY.items():
        if not name and key in words and key in items(base) and key not in items(over):
            words[key] = replace(words[key], value=_joined(words[key].value, at(over, []), word))
    return words


def _value(key: str, base: YamlNode, over: YamlNode, inside: str) -> YamlNode:
    """Merge the two values of a key. `parent` is the key of the enclosing mapping."""
    if key in _BY and not inside:
        return _joined(base, over, _BY[key])
    if isinstance(over.value, list):
        if key in _WHOLE or key == "aliases":
            return over if over.value or key == "aliases" else base
        return at(over, [*listed(base), *over.value])
    if isinstance(over.value, dict):
        if not isinstance(base.value, dict) or (
            key == "logging" and _driver(base) != _driver(over)
        ):
            return over
        return at(over, _words(base, over, key))
    if inside in _EMPTY_TOO or key in _COUNTS:
        return base if over.value is None else over
    return over if over.value and not (key in _TIMES and _ZERO.fullmatch(str(over.value))) else base


def _driver(logging: YamlNode) -> object:
    driver = logging.child("driver")
    return None if driver is None else driver.value


def _joined(base: YamlNode, over: YamlNode, word: str) -> YamlNode:
    """Merge two lists by a key. Ports are matched by number, so 53/udp replaces 53/tcp."""
    by_key: dict[str, YamlNode] = {}
    for one in (*listed(base), *listed(over)):
        key = one.child(word)
        by_key[str((key.value if key is not None else None) or 0)] = one
    order = sorted(
        by_key, key=lambda key: (int(key) if word == "published" and key.isdigit() else 0, key)
    )
    return at(over if over.value else base, [by_key[key] for key in order])
