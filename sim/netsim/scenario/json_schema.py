"""The JSON Schema (draft 7) of scenario files, for completion and validation in editors."""

from importlib.resources import files

JSON_SCHEMA_DRAFT_URL = "http://json-schema.org/draft-07/schema#"


def read_shipped_schema() -> str:
    """Read the JSON Schema of scenario files, which `tools/scenario_schema.py` generates."""
    return (files("netsim") / "data" / "scenario.schema.json").read_text(encoding="utf-8")
