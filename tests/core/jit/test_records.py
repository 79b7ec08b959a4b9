"""A row refuses a field that does not fit into its cells, and says where that is declared."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.core.jit.records import Row
from netsim.core.jit.types import CompileError


def test_float_field_is_named_with_its_file_and_line() -> None:
    with pytest.raises(CompileError, match=r"Retry\.multiplier has the type float") as caught:

        class Retry(Row):
            attempts: int
            multiplier: float

    lines = [line.strip() for line in Path(__file__).read_text(encoding="utf-8").splitlines()]
    assert str(caught.value).startswith(f"{__file__}:{lines.index('multiplier: float') + 1}: ")


@pytest.mark.parametrize("annotation", ["str", "list[int]", "int | None"])
def test_other_types_are_refused_too(annotation: str) -> None:
    with pytest.raises(CompileError, match=r"Wrong\.field"):
        type("Wrong", (Row,), {"__annotations__": {"field": annotation}, "__module__": __name__})
