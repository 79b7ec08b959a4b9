"""A saved result with markup, control characters and a spreadsheet formula in every string."""

from __future__ import annotations

import csv
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from netsim.report.save import save_result
from netsim.results.io import (
    RESOURCES_FILE,
    RESULT_FILE,
    TIMESERIES_FILE,
    build_json_schema,
    load_result,
)
from netsim.results.result import ResultData

#: Characters that a terminal interprets.
CONTROL_CHARACTERS = "\x1b\x07\x9b\x7f\r\u202e"
#: The part of the payload that a reader must see literally.
MARKUP = "</script><img src=x onerror=alert(1)>"
PAYLOAD = f"=![p](http://x.y){MARKUP}]]>|`**{CONTROL_CHARACTERS}'\"&amp;"

#: Resource kinds and statistics that select code paths, although the schema does not list them.
_RESERVED_WORDS = {"netsim", "workers", "cpu", "node_cpu", "nic_tx", "nic_rx", "switch"}


def _list_schema_words(schema: Any) -> Iterator[str]:
    """Yield the keys and enum values of a JSON Schema, which a valid result cannot change."""
    if isinstance(schema, dict):
        yield from (*schema.get("properties", ()), *schema.get("enum", ()), schema.get("const"))
        schema = list(schema.values())
    for child in schema if isinstance(schema, list) else ():
        yield from _list_schema_words(child)


def _inject_payload(value: Any, reserved: set[str]) -> Any:
    """Wrap every string that is not reserved in the payload. Equal strings stay equal."""
    if isinstance(value, dict):
        return {
            _inject_payload(key, reserved): _inject_payload(item, reserved)
            for key, item in value.items()
        }
    if isinstance(value, list):
        return [_inject_payload(item, reserved) for item in value]
    is_free_text = isinstance(value, str) and value and value not in reserved
    return f"{PAYLOAD}{value}{PAYLOAD}" if is_free_text else value


def make_hostile(result: ResultData, folder: Path) -> ResultData:
    """Save a result in `folder`, inject the payload into its files and load it again."""
    save_result(result, folder)
    reserved = {*_list_schema_words(build_json_schema()), *_RESERVED_WORDS}
    reserved.update(result.setup.docker.releases.values())
    document = json.loads((folder / RESULT_FILE).read_text(encoding="utf-8"))
    (folder / RESULT_FILE).write_text(json.dumps(_inject_payload(document, reserved)))
    for name in (RESOURCES_FILE, TIMESERIES_FILE):
        header, *rows = csv.reader((folder / name).read_text(encoding="utf-8").splitlines())
        for row in rows:
            for index, column in enumerate(header):
                if column in ("resource", "workload", "node", "kind"):
                    row[index] = _inject_payload(row[index], reserved)
        with (folder / name).open("w", newline="", encoding="utf-8") as file:
            csv.writer(file).writerows([header, *rows])
    return load_result(folder)
