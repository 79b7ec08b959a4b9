"""Generates random values that the scenario schema allows, with a bias toward edge cases."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from functools import cache
from importlib.resources import files
from random import Random
from typing import Any

Schema = Mapping[str, Any]

#: Strings that match at least one pattern in the schema.
SAMPLE_STRINGS = (
    "0s", "1us", "50us", "1ms", "10ms", "200ms", "500ms", "1s", "5s", "1m", "10d",
    "0B", "1B", "100B", "1448B", "64KiB", "1MiB", "1GiB", "512M",
    "1kbit", "64kbit", "10Mbit", "1Gbit", "100Gbit", "1/s", "20/s", "200/s", "30/m", "0.3/h",
    "0%", "1%", "50%", "100%", "+5%", "no", "always", "on-failure:2",
    "80", "8080:80", "53/udp", "10.9.0.0/24", "10.9.0.0/29", "10.0.0.0/8", "1", "0.5",
)  # fmt: skip
#: Values that are inserted regardless of the schema.
EXTREME_VALUES: tuple[Any, ...] = (
    0, -1, 1, 10**18, 10**30, 0.5, 1e-9, "", "-1s", "1ps", "1e9s", "100000d", "1TiB", "1Tbit",
    None, True, [], {}, "*", "../x", "a" * 300, "inf",
)  # fmt: skip
#: Templates for strings without a pattern. `{}` is a name that the scenario defines.
NAME_TEMPLATES = (
    "{}",
    "{}.1",
    "{}-1",
    "{}:80",
    "tasks.{}",
    "random({})",
    "outside",
    "all",
    "leader",
    "ingress",
    "host",
    "none",
)


@cache
def load_scenario_schema() -> Schema:
    """Return the JSON Schema of scenario files."""
    return dict(json.loads((files("netsim") / "data" / "scenario.schema.json").read_text("utf-8")))


def resolve_references(schema: Schema) -> Schema:
    """Follow `$ref` and `allOf` to the schema that they refer to."""
    while "$ref" in schema or "allOf" in schema:
        name = schema["$ref"].rpartition("/")[2] if "$ref" in schema else None
        schema = schema["allOf"][0] if name is None else load_scenario_schema()["definitions"][name]
    return schema


def list_alternatives(schema: Schema) -> Iterator[Schema]:
    """Yield the alternatives of a schema, with nested `anyOf` flattened."""
    schema = resolve_references(schema)
    for option in schema.get("anyOf", ()):
        yield from list_alternatives(option)
    if "anyOf" not in schema:
        yield schema


def get_child_schema(schema: Schema, key: str | int) -> Schema | None:
    """Return the schema of a mapping key or list item, or None if it is not defined."""
    for option in list_alternatives(schema):
        if isinstance(key, int) and "items" in option:
            return dict(option["items"])
        if isinstance(key, str) and key in option.get("properties", ()):
            return dict(option["properties"][key])
        for pattern, inner in option.get("patternProperties", {}).items():
            if isinstance(key, str) and re.search(pattern, key):
                return dict(inner)
    return None


def generate_value(schema: Schema, names: list[str], random: Random, depth: int = 0) -> Any:
    """Return a random value for a schema. `names` are the names that the scenario defines."""
    option = random.choice(list(list_alternatives(schema)))
    if "enum" in option or "const" in option:
        return random.choice(option.get("enum", [option.get("const")]))
    kind = option.get("type")
    if kind == "object":
        return _generate_mapping(option, names, random, depth)
    if kind == "array":
        return [
            generate_value(option["items"], names, random, depth + 1)
            for _ in range(random.randint(0, 2))
        ]
    if kind == "boolean":
        return random.random() < 0.5
    if kind in ("integer", "number"):
        minimum = option.get("minimum", option.get("exclusiveMinimum", 0))
        maximum = option.get("maximum", option.get("exclusiveMaximum", 1000))
        candidates = [
            minimum,
            minimum + 1,
            minimum + random.randint(0, 8),
            (minimum + maximum) / 2 if kind == "number" else minimum + 2,
        ]
        return maximum if random.random() < 0.05 else min(maximum, random.choice(candidates))
    if kind == "string":
        return _generate_string(option, names, random)
    return None


def _generate_mapping(
    schema: Schema, names: list[str], random: Random, depth: int
) -> dict[str, Any]:
    required = schema.get("required", ())
    probability = 0.35 / (1 + depth)
    mapping = {
        key: generate_value(option, names, random, depth + 1)
        for key, option in schema.get("properties", {}).items()
        if key in required or random.random() < probability
    }
    for option in schema.get("patternProperties", {}).values():
        mapping[random.choice(names)] = generate_value(option, names, random, depth + 1)
    return mapping


def _generate_string(schema: Schema, names: list[str], random: Random) -> str:
    pattern = schema.get("pattern")
    if pattern is None:
        return random.choice(NAME_TEMPLATES).format(random.choice(names))
    matching = [option for option in (*SAMPLE_STRINGS, *names) if re.search(pattern, option)]
    return random.choice(matching or list(SAMPLE_STRINGS))
