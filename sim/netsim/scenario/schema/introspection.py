"""What the schema says about a path: the model that describes a value, and the keys that it may have."""

from collections.abc import Sequence
from typing import Any, get_args

from pydantic import BaseModel

from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.types import WrittenAs


def keys_at(path: PathTuple) -> list[str] | None:
    """The keys that the language knows for the mapping at a path; None where names are free or there is no mapping."""
    model = model_at(path)
    return None if model is None else keys_of(model)


def keys_of(model: type[BaseModel]) -> list[str]:
    """The keys of a model as the user writes them."""
    return [field.alias or name for name, field in model.model_fields.items()]


def described(path: PathTuple) -> str | None:
    """``from: who asks: outside, a service ...``: a key and the first sentence of what the language says about it."""
    key = path[-1]
    model = model_at(path[:-1])
    fields = (
        {field.alias or name: field for name, field in model.model_fields.items()} if model else {}
    )
    text = fields[str(key)].description if key in fields else None
    return f"{key}: {text[0].lower()}{text[1:].partition('. ')[0].rstrip('.')}" if text else None


def model_at(path: PathTuple) -> type[BaseModel] | None:
    """The model that describes the value at a path."""
    model: Any = Scenario
    for part in path:
        if isinstance(model, _Items):
            model = model.model
        elif isinstance(model, type) and issubclass(model, BaseModel):
            fields = {field.alias or name: field for name, field in model.model_fields.items()}
            if part not in fields:
                return None
            field = fields[str(part)]
            model = _model_in(field.annotation, field.metadata)
        if model is None:
            return None
    return model if isinstance(model, type) else None


def _model_in(annotation: Any, metadata: Sequence[Any] = ()) -> Any:
    """The model inside an annotation, through optional, dict and tuple types."""
    for item in metadata:
        if isinstance(item, WrittenAs):
            return item.form
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        return annotation
    inner = getattr(annotation, "__metadata__", ())
    for argument in get_args(annotation):
        model = _model_in(argument, inner)
        if model is not None:
            return _Items(model) if _holds_many(annotation) else model
    return None


def _holds_many(annotation: Any) -> bool:
    return getattr(annotation, "__origin__", None) in (dict, tuple)


class _Items:
    """Marks a mapping or list of models: the next part of the path is a name or a number."""

    def __init__(self, model: Any) -> None:
        self.model = model
