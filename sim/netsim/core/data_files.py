"""Reads the YAML tables in `netsim/data`. Each entry has a value, unit, source and confidence."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import cache
from importlib.resources import files
from pathlib import Path
from typing import Any

from netsim.core.time_units import PS_PER_S


@cache
def load_data_table(name: str) -> dict[str, Any]:
    """Return the parsed contents of a data file, such as `tcp.yaml`. Do not modify the result.

    Pass the name as a string literal, so that the code cache can see which files a module reads.
    """
    import yaml

    rows: dict[str, Any] = yaml.load(
        (files("netsim") / "data" / name).read_text(encoding="utf-8"),
        Loader=getattr(yaml, "CSafeLoader", yaml.SafeLoader),
    )
    return rows


@cache
def compile_formula(formula: str) -> Callable[[Mapping[str, Any]], Any]:
    """Compile a Jinja expression from a data file to a function of its variables."""
    from jinja2 import Environment, StrictUndefined

    return Environment(undefined=StrictUndefined).compile_expression(formula)


def extract_data_table_values(rows: Mapping[str, Mapping[str, Any]]) -> dict[str, Any]:
    """Return the `value` of each entry of a data file, by the entry's name.

    An entry named `NAME_s` is converted from seconds to picoseconds and returned as `NAME_ps`.
    """
    return {
        f"{name[:-1]}ps" if name.endswith("_s") else name: (
            round(row["value"] * PS_PER_S) if name.endswith("_s") else row["value"]
        )
        for name, row in rows.items()
    }


def find_manual() -> Path:
    """Return the first page of the manual: the copy in a wheel, or else that of the checkout."""
    package = Path(str(files("netsim")))
    shipped = package / "manual" / "index.md"
    return shipped if shipped.exists() else package.parents[1] / "docs" / "index.md"
