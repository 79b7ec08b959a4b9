"""Random changes to a parsed file: added or removed keys, new values and merged sections."""

from __future__ import annotations

import copy
from collections.abc import Iterator, Sequence
from random import Random
from typing import Any

from tools.fuzz.schema_values import (
    EXTREME_VALUES,
    Schema,
    generate_value,
    get_child_schema,
    list_alternatives,
)

KeyPath = tuple[str | int, ...]
#: The top-level sections that can be copied from one scenario into another.
MERGEABLE_SECTIONS = (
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


def walk_tree(
    tree: Any, schema: Schema | None, path: KeyPath = ()
) -> Iterator[tuple[KeyPath, Any, Schema | None]]:
    """Yield the key path, value and schema of every node in a tree."""
    yield path, tree, schema
    if not isinstance(tree, dict | list):
        return
    items = tree.items() if isinstance(tree, dict) else enumerate(tree)
    for key, item in items:
        child_schema = None if schema is None else get_child_schema(schema, key)
        yield from walk_tree(item, child_schema, (*path, key))


def get_at_path(tree: Any, path: KeyPath) -> Any:
    """Return the value at a key path."""
    for key in path:
        tree = tree[key]
    return tree


def copy_without_path(tree: Any, path: KeyPath) -> Any:
    """Return a copy of the tree without the node at a key path."""
    pruned = copy.deepcopy(tree)
    del get_at_path(pruned, path[:-1])[path[-1]]
    return pruned


def list_defined_names(tree: Any) -> list[str]:
    """Return the names of the services, nodes and other objects that a scenario defines."""
    sections = ("services", "containers", "nodes", "networks", "load", "hypervisors")
    names = [
        name
        for section in sections
        if isinstance(tree.get(section), dict)
        for name in tree[section]
    ]
    return [str(name) for name in names] or ["web"]


def mutate_tree(tree: Any, others: Sequence[Any], schema: Schema | None, random: Random) -> Any:
    """Return a copy of the tree with up to three mutations. `others` supplies sections."""
    mutant = copy.deepcopy(tree)
    for _ in range(random.choice((1, 1, 1, 2, 2, 3))):
        change = random.choice(
            (
                _set_random_key,
                _set_random_key,
                _replace_scalar,
                _replace_scalar,
                _merge_section,
                _delete_random_node,
                _set_extreme_value,
            )
        )
        change(mutant, others, schema, random)
    return mutant


def _set_random_key(
    tree: Any, others: Sequence[Any], schema: Schema | None, random: Random
) -> None:
    """Set a random key that the schema allows in a random mapping."""
    mappings = [
        (item, node_schema)
        for _, item, node_schema in walk_tree(tree, schema)
        if isinstance(item, dict) and node_schema
    ]
    if not mappings:
        return
    mapping, node_schema = random.choice(mappings)
    keys = [
        key for option in _list_object_schemas(node_schema) for key in option.get("properties", ())
    ]
    if keys:
        key = random.choice(keys)
        mapping[key] = generate_value(
            get_child_schema(node_schema, key) or {}, list_defined_names(tree), random
        )


def _list_object_schemas(schema: Schema) -> Iterator[Schema]:
    return (item for item in list_alternatives(schema) if item.get("type") == "object")


def _replace_scalar(
    tree: Any, others: Sequence[Any], schema: Schema | None, random: Random
) -> None:
    """Replace a scalar by one that the schema allows, or by another one in the file."""
    leaves = [
        (path, node_schema)
        for path, item, node_schema in walk_tree(tree, schema)
        if path and not isinstance(item, dict | list)
    ]
    if not leaves:
        return
    path, node_schema = random.choice(leaves)
    new = (
        get_at_path(tree, random.choice(leaves)[0])
        if node_schema is None
        else generate_value(node_schema, list_defined_names(tree), random)
    )
    get_at_path(tree, path[:-1])[path[-1]] = new


def _merge_section(tree: Any, others: Sequence[Any], schema: Schema | None, random: Random) -> None:
    """Merge a section of another file into the tree."""
    other = random.choice(list(others))
    if not isinstance(tree, dict) or not isinstance(other, dict):
        return
    section = random.choice(
        [item for item in MERGEABLE_SECTIONS if item in other] or [random.choice(list(other))]
    )
    new = copy.deepcopy(other[section])
    old = tree.get(section)
    if isinstance(new, dict) and isinstance(old, dict):
        tree[section] = {**old, **new}
    elif isinstance(new, list) and isinstance(old, list):
        tree[section] = old + new
    else:
        tree[section] = new


def _delete_random_node(
    tree: Any, others: Sequence[Any], schema: Schema | None, random: Random
) -> None:
    paths = [path for path, _, _ in walk_tree(tree, None) if path]
    if paths:
        path = random.choice(paths)
        del get_at_path(tree, path[:-1])[path[-1]]


def _set_extreme_value(
    tree: Any, others: Sequence[Any], schema: Schema | None, random: Random
) -> None:
    paths = [path for path, _, _ in walk_tree(tree, None) if path]
    if paths:
        path = random.choice(paths)
        get_at_path(tree, path[:-1])[path[-1]] = random.choice(EXTREME_VALUES)
