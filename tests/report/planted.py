"""Somebody else's result with orders, markup and formulas in every text, and a reader that notices if one is obeyed."""

from __future__ import annotations

import csv
import json
from html.parser import HTMLParser
from pathlib import Path
from typing import Any

from netsim.results.io import build_json_schema, load_result
from netsim.results.result import Result
from tests.helpers import ROOT

#: What a terminal obeys.
ORDERS = "\x1b\x07\x9b\x7f\r\u202e"
PLANT = f"=![p](http://x.y)</script><img src=x onerror=alert(1)>]]>|`**{ORDERS}'\"&amp;"
#: What is left of it to read.
READ = "</script><img src=x onerror=alert(1)>"


def _own_words(part: Any) -> set[str]:
    """Keys and choices that the schema of results names: no text of anybody."""
    found: set[str] = set()
    if isinstance(part, dict):
        found |= {*part.get("properties", ()), *part.get("enum", ()), part.get("const")}
    for inner in (
        part.values() if isinstance(part, dict) else part if isinstance(part, list) else ()
    ):
        found |= _own_words(inner)
    return found


def plant(value: Any, own: set[str]) -> Any:
    """The same data with all other texts planted, equal ones alike."""
    if isinstance(value, str):
        return value if not value or value in own else f"{PLANT}{value}{PLANT}"
    if isinstance(value, dict):
        return {plant(key, own): plant(inner, own) for key, inner in value.items()}
    return [plant(inner, own) for inner in value] if isinstance(value, list) else value


def planted(name: str, folder: Path, **changes: Any) -> Result:
    """A recorded result as a stranger would hand it on; ``changes``: parts of it that are others."""
    own = _own_words(build_json_schema()) | {"netsim"}
    data = json.loads((ROOT / "reports" / name / "result.json").read_text()) | changes
    folder.mkdir()
    (folder / "result.json").write_text(json.dumps(plant(data, own)))
    for table in ("stations.csv", "timeseries.csv"):
        with (ROOT / "reports" / name / table).open(newline="") as file:
            head, *rows = list(csv.reader(file))
        texts = [column in ("station", "workload", "node", "kind") for column in head]
        with (folder / table).open("w", newline="") as file:
            lines = [
                [plant(cell, own) if text else cell for cell, text in zip(row, texts, strict=True)]
                for row in rows
            ]
            csv.writer(file).writerows([head, *lines])
    return load_result(folder)


class Reader(HTMLParser):
    """What a page is made of: the names of its elements and attributes; and what is there to read."""

    def __init__(self, page: str) -> None:
        super().__init__()
        self.made: set[str] = set()
        self.read = ""
        self.tables: list[str] = []
        self.feed(page)

    def handle_starttag(self, tag: str, attributes: list[tuple[str, str | None]]) -> None:
        self.made |= {tag, *(name for name, _ in attributes)}
        self.tables += [
            value for name, value in attributes if name == "href" and value and "text/csv" in value
        ]

    def handle_data(self, text: str) -> None:
        self.read += text
