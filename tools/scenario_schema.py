"""Generates the JSON Schema (draft 7) of scenario files from the Pydantic models.

`python -m tools.record pages` saves it as `data/scenario.schema.json`.
"""

from __future__ import annotations

import json
from typing import Any

from netsim.scenario.instance_types import load_machine_catalog
from netsim.scenario.json_schema import JSON_SCHEMA_DRAFT_URL
from netsim.scenario.schema.root import Scenario


def build_schema() -> dict[str, Any]:
    """Generate the JSON Schema (draft 7) of scenario files from the Pydantic models."""
    schema = _convert_to_draft07(Scenario.model_json_schema(by_alias=True))
    schema["patternProperties"] = {"^x-": {"description": "Ignored, so it can hold YAML anchors."}}
    return {"$schema": JSON_SCHEMA_DRAFT_URL, **schema, "title": "netsim scenario"}


def format_schema() -> str:
    """Generate the JSON Schema of scenario files as the text for `data/scenario.schema.json`."""
    schema = build_schema()
    # The models do not list the catalog, so that a scenario without a machine need not read it.
    machine = schema["definitions"]["NodeGroup"]["properties"]["machine"]
    machine["anyOf"][0] = {"enum": list(load_machine_catalog())}
    return json.dumps(schema, indent=1, ensure_ascii=False) + "\n"


def _convert_to_draft07(value: Any) -> Any:
    """Convert a JSON Schema from draft 2020-12, which Pydantic generates, to draft 7.

    Default values are dropped, because they are in internal units such as picoseconds.
    """
    if isinstance(value, list):
        return [_convert_to_draft07(item) for item in value]
    if not isinstance(value, dict):
        return value.replace("#/$defs/", "#/definitions/") if isinstance(value, str) else value
    schema = {
        ("definitions" if key == "$defs" else key): _convert_to_draft07(item)
        for key, item in value.items()
    }
    if "$ref" in schema and len(schema) > 1:  # Draft-07 ignores the siblings of $ref.
        schema["allOf"] = [{"$ref": schema.pop("$ref")}]
    schema.pop("default", None)
    return schema


if __name__ == "__main__":
    print(format_schema(), end="")
