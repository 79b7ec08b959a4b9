"""Small changes of a file: a word more or less, another value, a part of another file."""

from __future__ import annotations

import copy
from collections.abc import Iterator, Sequence
from random import Random
from typing import Any

from tools.fuzz.words import EXTREMES, Schema, below, value

Path = tuple[str | int, ...]
#: Parts of a scenario that make sense in another one.
PARTS = (
    "load",
    "faults",
    "operations",
    "services",
    "fabric",
    "outside",
    "networks",
    "swarm",
    "containers",
)


def places(
    tree: Any, schema: Schema | None, path: Path = ()
) -> Iterator[tuple[Path, Any, Schema | None]]:
    """Every place of a tree, what stands there, and what may."""
    yield path, tree, schema
    items = (
        tree.items()
        if isinstance(tree, dict)
        else enumerate(tree)
        if isinstance(tree, list)
        else ()
    )
    for key, one in items:
        yield from places(one, None if schema is None else below(schema, key), (*path, key))


def at(tree: Any, path: Path) -> Any:
    """What stands at a place."""
    for key in path:
        tree = tree[key]
    return tree


def without(tree: Any, path: Path) -> Any:
    """A copy in which one place is gone."""
    pruned = copy.deepcopy(tree)
    del at(pruned, path[:-1])[path[-1]]
    return pruned


def names_in(tree: Any) -> list[str]:
    """Names that a scenario gives."""
    rooms = ("services", "containers", "nodes", "networks", "load", "hypervisors")
    names = [name for room in rooms if isinstance(tree.get(room), dict) for name in tree[room]]
    return [str(name) for name in names] or ["web"]


def mutated(tree: Any, others: Sequence[Any], schema: Schema | None, random: Random) -> Any:
    """A changed copy of a file. ``others``: files of the same kind."""
    mutant = copy.deepcopy(tree)
    for _ in range(random.choice((1, 1, 1, 2, 2, 3))):
        change = random.choice(
            (
                _another_word,
                _another_word,
                _another_value,
                _another_value,
                _crossed,
                _fewer,
                _extreme,
            )
        )
        change(mutant, others, schema, random)
    return mutant


def _another_word(tree: Any, others: Sequence[Any], schema: Schema | None, random: Random) -> None:
    """A word that the schema knows."""
    known = [(one, here) for _, one, here in places(tree, schema) if isinstance(one, dict) and here]
    if not known:
        return
    mapping, here = random.choice(known)
    words = [word for way in _mappings(here) for word in way.get("properties", ())]
    if words:
        word = random.choice(words)
        mapping[word] = value(below(here, word) or {}, names_in(tree), random)


def _mappings(schema: Schema) -> Iterator[Schema]:
    from tools.fuzz.words import ways

    return (one for one in ways(schema) if one.get("type") == "object")


def _another_value(tree: Any, others: Sequence[Any], schema: Schema | None, random: Random) -> None:
    """Another value that may stand there, or what stands somewhere else."""
    ends = [
        (path, here)
        for path, one, here in places(tree, schema)
        if path and not isinstance(one, dict | list)
    ]
    if not ends:
        return
    path, here = random.choice(ends)
    new = at(tree, random.choice(ends)[0]) if here is None else value(here, names_in(tree), random)
    at(tree, path[:-1])[path[-1]] = new


def _crossed(tree: Any, others: Sequence[Any], schema: Schema | None, random: Random) -> None:
    """A part of another file beside what is there."""
    other = random.choice(list(others))
    if not isinstance(tree, dict) or not isinstance(other, dict):
        return
    part = random.choice([one for one in PARTS if one in other] or [random.choice(list(other))])
    new, old = copy.deepcopy(other[part]), tree.get(part)
    if isinstance(new, dict) and isinstance(old, dict):
        tree[part] = {**old, **new}
    elif isinstance(new, list) and isinstance(old, list):
        tree[part] = old + new
    else:
        tree[part] = new


def _fewer(tree: Any, others: Sequence[Any], schema: Schema | None, random: Random) -> None:
    """Something is missing."""
    paths = [path for path, _, _ in places(tree, None) if path]
    if paths:
        path = random.choice(paths)
        del at(tree, path[:-1])[path[-1]]


def _extreme(tree: Any, others: Sequence[Any], schema: Schema | None, random: Random) -> None:
    """What no place asks for."""
    paths = [path for path, _, _ in places(tree, None) if path]
    if paths:
        path = random.choice(paths)
        at(tree, path[:-1])[path[-1]] = random.choice(EXTREMES)
