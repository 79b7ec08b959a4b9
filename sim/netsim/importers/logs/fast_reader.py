"""Splits space-separated log lines with pandas, several times faster than a regex.

The reader tries this first. If a block contains anything unusual, it falls back to the regex.
"""

from __future__ import annotations

import io
import re
import warnings
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import cache
from typing import Any

import numpy as np

from netsim.importers.logs.formats import Format, programs

#: Field types that are text. All others are numbers.
_TEXTS = ("request", "at clf", "flags", "method", "path")
#: Field types that pandas cannot split reliably.
_OTHERS = ("at iso", "at haproxy")
_PATH, _ASKED = re.compile(rb'[^ ?"\n]*'), re.compile(rb'[A-Z]+ ([^ ?"\n]*)')


@dataclass(frozen=True, slots=True)
class Repeated(Sequence[bytes]):
    """A dictionary-encoded column: the distinct `texts`, and an index into them per line."""

    texts: list[bytes]
    codes: Any

    def __len__(self) -> int:
        return len(self.codes)

    def __getitem__(self, place: Any) -> Any:
        return self.texts[self.codes[place]]

    def __iter__(self) -> Iterator[bytes]:
        return map(self.texts.__getitem__, self.codes.tolist())


def each(texts: Sequence[bytes], read: Callable[[bytes], Any], kind: Any) -> Any:
    """Apply a parser to every text and return an array. Repeated texts are parsed once."""
    if isinstance(texts, Repeated):
        return np.fromiter(map(read, texts.texts), kind, len(texts.texts))[texts.codes]
    return np.fromiter(map(read, texts), kind, len(texts))


@cache
def _places(program: str, text: str) -> tuple[int, dict[str, int]] | None:
    """Return a format's column count and each field's column, or None if not splittable."""
    facts = programs()[program]
    token = re.compile(facts["token"])
    count, places = 0, dict[str, int]()
    for part in re.findall(r'"[^"]*"|\S+', text):
        kind = facts["fields"].get(part.strip('[]"'), "")
        if kind in _OTHERS or (
            not kind and any(one in facts["fields"] for one in token.findall(part))
        ):
            return None
        if kind:
            places.setdefault(kind, count)
        count += 2 if kind == "at clf" and part[0] != '"' else 1
    return count, places


def split(block: bytes, form: Format) -> dict[str, Any] | None:
    """Split a block into fields. Return None unless the result must equal that of the regex."""
    known = None if form.pattern is None else _places(form.program, form.name)
    if known is None or b"\n\n" in block or block.startswith(b"\n"):
        return None
    count, places = known
    kinds = {f"{name} {unit}".strip(): name for name, unit in form.units.items()}
    if "request" in places:
        kinds = {kind: name for kind, name in kinds.items() if kind not in ("method", "path")} | {
            "request": "path"
        }
    if form.program == "squid" or not set(kinds) <= set(places):
        return None
    columns = {places[kind]: kind for kind in kinds}
    types: dict[int, Any] = {
        place: "category" if kind in _TEXTS else np.float64 for place, kind in columns.items()
    }
    if "at clf" in kinds:
        types[places["at clf"] + 1] = "category"
    table = _read(block, count, types)
    if table is None or len(table) != block.count(b"\n") + (not block.endswith(b"\n")):
        return None
    fields: dict[str, Any] = {}
    for place, kind in columns.items():
        if kind not in _TEXTS:
            fields[kinds[kind]] = table[place].to_numpy()
            continue
        texts = _texts(table[place])
        if "" in table[place].cat.categories:  # A truncated line.
            return None
        if kind == "at clf":
            zones = _texts(table[place + 1]).texts
            if len(zones) != 1:
                return None
            texts = Repeated(
                [one and one.strip(b"[") + b" " + zones[0].strip(b"]") for one in texts.texts],
                texts.codes,
            )
        elif kind == "request":
            asked = [_ASKED.match(one) for one in texts.texts]
            texts = Repeated([b"" if one is None else one[1] for one in asked], texts.codes)
        elif kind == "path":
            texts = Repeated([_PATH.match(one)[0] for one in texts.texts], texts.codes)  # type: ignore[index]
        fields[kinds[kind]] = texts
    return fields


def _read(block: bytes, count: int, types: dict[int, Any]) -> Any:
    """Read the needed columns. Return None if a number is invalid, as in a truncated line."""
    import pandas as pd

    names = " ".join(map(str, range(count)))
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")  # Lines can have more columns than the format.
            table = pd.read_csv(
                io.BytesIO(names.encode() + b"\n" + block),
                sep=" ",
                usecols=[str(place) for place in types],
                dtype={str(place): kind for place, kind in types.items()},
                index_col=False,
                skipinitialspace=True,
                na_values=["-"],
                keep_default_na=False,
                encoding="latin-1",
                low_memory=False,
            )
    except ValueError:  # Includes the parser errors of pandas.
        return None
    table.columns = table.columns.astype(int)
    return table


def _texts(column: Any) -> Repeated:
    """Convert a categorical column. A missing value becomes an empty text."""
    texts, codes = (
        [one.encode("latin-1") for one in column.cat.categories],
        column.cat.codes.to_numpy(np.int64),
    )
    if (codes < 0).any():
        texts, codes = [*texts, b""], np.where(codes < 0, len(texts), codes)
    return Repeated(texts, codes)
