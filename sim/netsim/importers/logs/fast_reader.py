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

from netsim.importers.logs.formats import LogFormat, load_log_format_catalog

#: Field types that are text. All others are numbers.
_TEXT_FIELD_TYPES = ("request", "at clf", "flags", "method", "path")
#: Field types that pandas cannot split reliably.
_FIELD_TYPES_REQUIRING_REGEX = ("at iso", "at haproxy")
_URL_PATH_PATTERN = re.compile(rb'[^ ?"\n]*')
_HTTP_REQUEST_LINE_PATTERN = re.compile(rb'[A-Z]+ ([^ ?"\n]*)')


@dataclass(frozen=True, slots=True)
class DictionaryEncodedColumn(Sequence[bytes]):
    """A column of log fields that stores each distinct text only once.

    `texts` holds the distinct values, and `codes` holds an index into `texts` for each line.
    """

    texts: list[bytes]
    codes: Any

    def __len__(self) -> int:
        return len(self.codes)

    def __getitem__(self, place: Any) -> Any:
        return self.texts[self.codes[place]]

    def __iter__(self) -> Iterator[bytes]:
        return map(self.texts.__getitem__, self.codes.tolist())


def parse_texts_to_array(texts: Sequence[bytes], read: Callable[[bytes], Any], kind: Any) -> Any:
    """Convert each text with the function `read`, and return a NumPy array of dtype `kind`.

    If `texts` is a `DictionaryEncodedColumn`, each distinct text is converted only once.
    """
    if isinstance(texts, DictionaryEncodedColumn):
        return np.fromiter(map(read, texts.texts), kind, len(texts.texts))[texts.codes]
    return np.fromiter(map(read, texts), kind, len(texts))


@cache
def _locate_field_columns(program: str, text: str) -> tuple[int, dict[str, int]] | None:
    """Return the number of space-separated columns in a log format and each field's column index.

    `program` is the server, such as "nginx", and `text` is its format string. Returns None if lines
    in this format cannot be split into columns reliably.
    """
    program_info = load_log_format_catalog()[program]
    token = re.compile(program_info["token"])
    count, places = 0, dict[str, int]()
    for part in re.findall(r'"[^"]*"|\S+', text):
        kind = program_info["fields"].get(part.strip('[]"'), "")
        if kind in _FIELD_TYPES_REQUIRING_REGEX or (
            not kind and any(item in program_info["fields"] for item in token.findall(part))
        ):
            return None
        if kind:
            places.setdefault(kind, count)
        count += 2 if kind == "at clf" and part[0] != '"' else 1
    return count, places


def split_log_block_into_fields(block: bytes, log_format: LogFormat) -> dict[str, Any] | None:
    """Split a block of access log lines into fields with pandas, which is faster than a regex.

    Returns None if the result could differ from that of the log format's regex.
    """
    known = (
        None
        if log_format.pattern is None
        else _locate_field_columns(log_format.program, log_format.name)
    )
    if known is None or b"\n\n" in block or block.startswith(b"\n"):
        return None
    count, places = known
    kinds = {f"{name} {unit}".strip(): name for name, unit in log_format.units.items()}
    if "request" in places:
        kinds = {kind: name for kind, name in kinds.items() if kind not in ("method", "path")} | {
            "request": "path"
        }
    if log_format.program == "squid" or not set(kinds) <= set(places):
        return None
    columns = {places[kind]: kind for kind in kinds}
    types: dict[int, Any] = {
        place: "category" if kind in _TEXT_FIELD_TYPES else np.float64
        for place, kind in columns.items()
    }
    if "at clf" in kinds:
        types[places["at clf"] + 1] = "category"
    table = _read_log_columns_with_pandas(block, count, types)
    if table is None or len(table) != block.count(b"\n") + (not block.endswith(b"\n")):
        return None
    fields: dict[str, Any] = {}
    for place, kind in columns.items():
        if kind not in _TEXT_FIELD_TYPES:
            fields[kinds[kind]] = table[place].to_numpy()
            continue
        texts = _convert_categorical_column(table[place])
        if "" in table[place].cat.categories:  # A truncated line.
            return None
        if kind == "at clf":
            zones = _convert_categorical_column(table[place + 1]).texts
            if len(zones) != 1:
                return None
            texts = DictionaryEncodedColumn(
                [item and item.strip(b"[") + b" " + zones[0].strip(b"]") for item in texts.texts],
                texts.codes,
            )
        elif kind == "request":
            requested = [_HTTP_REQUEST_LINE_PATTERN.match(item) for item in texts.texts]
            texts = DictionaryEncodedColumn(
                [b"" if item is None else item[1] for item in requested], texts.codes
            )
        elif kind == "path":
            texts = DictionaryEncodedColumn(
                [_URL_PATH_PATTERN.match(item)[0] for item in texts.texts],  # type: ignore[index]
                texts.codes,
            )
        fields[kinds[kind]] = texts
    return fields


def _read_log_columns_with_pandas(block: bytes, count: int, types: dict[int, Any]) -> Any:
    """Read some of the space-separated columns of access log lines into a pandas DataFrame.

    `count` is the number of columns per line. `types` maps the index of each wanted column to its
    dtype. Returns None if a numeric column holds an invalid number, as in a truncated line.
    """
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


def _convert_categorical_column(column: Any) -> DictionaryEncodedColumn:
    """Convert a pandas categorical column to a column of byte strings.

    Missing values become empty strings.
    """
    texts = [item.encode("latin-1") for item in column.cat.categories]
    codes = column.cat.codes.to_numpy(np.int64)
    if (codes < 0).any():
        texts, codes = [*texts, b""], np.where(codes < 0, len(texts), codes)
    return DictionaryEncodedColumn(texts, codes)
