"""A remembered digest always equals the one that a new cache would compute."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import numpy as np
import pytest
from pydantic import BaseModel, PrivateAttr

from netsim.core.digests import DigestCache


class Part(BaseModel, frozen=True):
    value: Any = None
    _note: str = PrivateAttr(default="")


class Editable(BaseModel):
    value: int = 0


def encode(model: Part) -> bytes:
    return repr((model, model._note, sorted(model.model_fields_set))).encode()


def test_shared_model_is_encoded_once() -> None:
    encoded = []

    def record(model: Part) -> bytes:
        encoded.append(model)
        return encode(model)

    cache = DigestCache(record)
    shared = Part(value={"labels": ("a", Part(value=[1]))})
    variants = [{"web": shared, "faults": (Part(value=number),)} for number in (1, 2, 1)]
    first, second, third = map(cache.replace_models, variants)

    assert first == third != second
    assert sum(model is shared for model in encoded) == 1


@pytest.mark.parametrize(
    ("value", "edit"),
    [
        ({}, lambda part: part.value.update(a=1)),
        ({"a": 1}, lambda part: part.value.update(a=True)),
        ({"a": 1, "b": 1}, lambda part: part.value.update(a=part.value.pop("a"))),
        ((Part(value={"a": [1]}),), lambda part: part.value[0].value["a"].append(2)),
        (0, lambda part: setattr(part, "_note", "edited")),
        (0, lambda part: part.model_fields_set.clear()),
        (Editable(), lambda part: setattr(part.value, "value", 1)),
        (np.zeros(1), lambda part: part.value.fill(1)),
    ],
    ids=["key", "equal value", "order", "nested", "private", "fields set", "not frozen", "array"],
)
def test_edit_in_place_changes_the_digest(value: object, edit: Callable[[Part], object]) -> None:
    cache = DigestCache(encode)
    part = Part(value=value)
    before = cache.replace_models(part)

    edit(part)

    assert before != cache.replace_models(part) == DigestCache(encode).replace_models(part)


def test_model_at_the_address_of_a_deleted_one_has_its_own_digest() -> None:
    cache = DigestCache(encode)

    assert len({cache.replace_models(Part(value=number)) for number in range(100)}) == 100
