"""What may stand at a place of a scenario, by the shipped schema, with values that are likely to be at an edge."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from functools import cache
from importlib.resources import files
from random import Random
from typing import Any

Schema = Mapping[str, Any]

#: Texts that some pattern of the schema takes.
SAMPLES = (
    "0s", "1us", "50us", "1ms", "10ms", "200ms", "500ms", "1s", "5s", "1m", "10d", "0B", "1B", "100B", "1448B", "64KiB", "1MiB", "1GiB", "512M",
    "1kbit", "64kbit", "10Mbit", "1Gbit", "100Gbit", "1/s", "20/s", "200/s", "30/m", "0.3/h", "0%", "1%", "50%", "100%", "+5%", "no", "always",
    "on-failure:2", "80", "8080:80", "53/udp", "10.9.0.0/24", "10.9.0.0/29", "10.0.0.0/8", "1", "0.5",
)  # fmt: skip
#: What no place asks for.
EXTREMES: tuple[Any, ...] = (
    0, -1, 1, 10**18, 10**30, 0.5, 1e-9, "", "-1s", "1ps", "1e9s", "100000d", "1TiB", "1Tbit", None, True, [], {}, "*", "../x", "a" * 300, "inf",
)  # fmt: skip
#: Names of parties that may stand in a text without a pattern, from a scenario's own.
FORMS = (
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
def scenario_schema() -> Schema:
    """As ``netsim schema`` prints it."""
    return dict(json.loads((files("netsim") / "data" / "scenario.schema.json").read_text("utf-8")))


def resolved(schema: Schema) -> Schema:
    """What a reference stands for."""
    while "$ref" in schema or "allOf" in schema:
        name = schema["$ref"].rpartition("/")[2] if "$ref" in schema else None
        schema = schema["allOf"][0] if name is None else scenario_schema()["definitions"][name]
    return schema


def ways(schema: Schema) -> Iterator[Schema]:
    """All forms that a place may have."""
    schema = resolved(schema)
    for one in schema.get("anyOf", ()):
        yield from ways(one)
    if "anyOf" not in schema:
        yield schema


def below(schema: Schema, key: str | int) -> Schema | None:
    """What may stand under a key or in a list; None where nobody knows."""
    for one in ways(schema):
        if isinstance(key, int) and "items" in one:
            return dict(one["items"])
        if isinstance(key, str) and key in one.get("properties", ()):
            return dict(one["properties"][key])
        for pattern, inner in one.get("patternProperties", {}).items():
            if isinstance(key, str) and re.search(pattern, key):
                return dict(inner)
    return None


def value(schema: Schema, names: list[str], random: Random, depth: int = 0) -> Any:
    """Anything that the schema takes. ``names``: of what there is in the scenario."""
    one = random.choice(list(ways(schema)))
    if "enum" in one or "const" in one:
        return random.choice(one.get("enum", [one.get("const")]))
    kind = one.get("type")
    if kind == "object":
        return _mapping(one, names, random, depth)
    if kind == "array":
        return [value(one["items"], names, random, depth + 1) for _ in range(random.randint(0, 2))]
    if kind == "boolean":
        return random.random() < 0.5
    if kind in ("integer", "number"):
        least = one.get("minimum", one.get("exclusiveMinimum", 0))
        most = one.get("maximum", one.get("exclusiveMaximum", 1000))
        near = [
            least,
            least + 1,
            least + random.randint(0, 8),
            (least + most) / 2 if kind == "number" else least + 2,
        ]
        return most if random.random() < 0.05 else min(most, random.choice(near))
    if kind == "string":
        return _text(one, names, random)
    return None


def _mapping(schema: Schema, names: list[str], random: Random, depth: int) -> dict[str, Any]:
    needed, likely = schema.get("required", ()), 0.35 / (1 + depth)
    words = {
        key: value(one, names, random, depth + 1)
        for key, one in schema.get("properties", {}).items()
        if key in needed or random.random() < likely
    }
    for one in schema.get("patternProperties", {}).values():
        words[random.choice(names)] = value(one, names, random, depth + 1)
    return words


def _text(schema: Schema, names: list[str], random: Random) -> str:
    pattern = schema.get("pattern")
    if pattern is None:
        return random.choice(FORMS).format(random.choice(names))
    fitting = [one for one in (*SAMPLES, *names) if re.search(pattern, one)]
    return random.choice(fitting or list(SAMPLES))
