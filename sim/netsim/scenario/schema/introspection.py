"""Lookup of the model, the valid keys and the description for a key path."""

from collections.abc import Sequence
from typing import Any, get_args, get_origin

from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.types import ParsedFromInputForm, SchemaModel


def list_valid_keys_at_path(path: PathTuple) -> list[str] | None:
    """Return the keys that the scenario schema allows in the mapping at a key path.

    Returns None if the value there is not a mapping, or if users choose its keys freely.
    """
    model = find_schema_model_at_path(path)
    return None if model is None else list(model.get_fields_by_key())


def list_paths_of_key(key: str) -> list[str]:
    """Return the paths at which a key is valid, the shortest first, with `*` for any name."""
    paths = []
    queue: list[tuple[str, type[SchemaModel]]] = [("", Scenario)]
    seen: set[type[SchemaModel]] = {Scenario}
    for prefix, model in queue:
        for name, field in model.get_fields_by_key().items():
            if name == key:
                paths.append(prefix + name)
            inner, containers = _find_inner_model(field.annotation, field.metadata)
            if inner and inner not in seen:
                seen.add(inner)
                queue.append((f"{prefix}{name}.{'*.' * containers}", inner))
    return paths


def format_missing_key_hint(path: PathTuple) -> str | None:
    """Return a hint to add a missing scenario key, with the meaning of the key.

    Returns None if the schema has no description of the key.
    """
    model = find_schema_model_at_path(path[:-1])
    field = model.get_fields_by_key().get(str(path[-1])) if model else None
    if field is None or not field.description:
        return None
    sentence = field.description.partition(". ")[0].rstrip(".").replace("`", "")
    return f'add "{path[-1]}" ({sentence[0].lower()}{sentence[1:]})'


def find_schema_model_at_path(path: PathTuple) -> type[SchemaModel] | None:
    """Return the Pydantic model class that validates the scenario value at a key path.

    Returns None if the path is unknown or if its value is not a model, such as a number or a list.
    """
    model: type[SchemaModel] | None = Scenario
    containers = 0  # Levels of lists and named entries between the current position and `model`.
    for part in path:
        if containers:
            containers -= 1
            continue
        if model is None:
            return None
        field = model.get_fields_by_key().get(str(part))
        if field is None:
            return None
        model, containers = _find_inner_model(field.annotation, field.metadata)
    return None if containers else model


def _find_inner_model(
    annotation: Any, metadata: Sequence[Any]
) -> tuple[type[SchemaModel] | None, int]:
    """Find the Pydantic model class inside a type annotation such as `dict[str, NodeGroup]`.

    Returns the class and the number of dict or tuple types that enclose it. Returns `(None, 0)` if
    the annotation contains no model.
    """
    for item in metadata:
        if isinstance(item, ParsedFromInputForm):
            return item.form, 0
    if isinstance(annotation, type) and issubclass(annotation, SchemaModel):
        return annotation, 0
    for argument in get_args(annotation):
        model, containers = _find_inner_model(argument, getattr(annotation, "__metadata__", ()))
        if model is not None:
            return model, containers + (get_origin(annotation) in (dict, tuple))
    return None, 0
