"""The JSON Schema of sweep files, for editors. The reader takes its keys and bounds from it."""

from __future__ import annotations

from typing import Any

from netsim.analysis.sweep.axes import DEFAULT_RANGE_STEPS, MAX_SWEEP_POINTS, SAMPLING_DESIGNS
from netsim.analysis.sweep.result import OPTIONAL_MEASUREMENTS
from netsim.scenario.json_schema import JSON_SCHEMA_DRAFT_URL

MAX_RUNS = 10_000
MAX_SEED = 2**31 - 1


def _build_object_schema(properties: dict[str, Any], *required: str) -> dict[str, Any]:
    return {
        "type": "object",
        "properties": properties,
        "required": list(required),
        "additionalProperties": False,
    }


def _build_integer_schema(minimum: int, maximum: int, description: str) -> dict[str, Any]:
    return {"type": "integer", "minimum": minimum, "maximum": maximum, "description": description}


def build_sweep_schema() -> dict[str, Any]:
    """Return the JSON Schema (draft-07) of sweep files."""
    scalar = {"type": ["string", "number"]}
    measurement = {"enum": list(OPTIONAL_MEASUREMENTS)}
    range_keys = {
        "from": scalar | {"description": "Lower end of the range, such as 2, 100/s or 2ms."},
        "to": scalar | {"description": "Upper end of the range (inclusive), in the same unit."},
        "steps": _build_integer_schema(
            1,
            MAX_SWEEP_POINTS,
            f"Number of values in a grid design. Default: {DEFAULT_RANGE_STEPS}.",
        ),
        "log": {"type": "boolean", "description": "Space the values logarithmically."},
    }
    sweep_keys = {
        "scenario": {
            "type": ["string", "array"],
            "items": {"type": "string"},
            "minItems": 1,
            "description": "Path of the scenario file, relative to the sweep file, or a list of "
            "stack files to merge.",
        },
        "variants": {
            "type": "object",
            "minProperties": 1,
            "description": "Named alternatives, each with the scenario values that it sets, by "
            "path. Every variant is simulated with every combination under vary.",
            "additionalProperties": {"type": ["object", "null"]},
        },
        "measure": {
            "anyOf": [measurement, {"type": "array", "items": measurement}],
            "description": "Further columns, which take additional simulations at each point.",
        },
        "vary": {
            "type": "object",
            "minProperties": 1,
            "description": "Scenario paths (as for --set), each with a list of values or a range.",
            "additionalProperties": {
                "anyOf": [
                    {"type": "array", "minItems": 1},
                    _build_object_schema(range_keys, "from", "to"),
                ]
            },
        },
        "design": {
            "enum": list(SAMPLING_DESIGNS),
            "description": "How to choose points: grid (all combinations, the default), "
            "lhs (Latin hypercube sample) or sobol (Sobol sequence).",
        },
        "points": _build_integer_schema(
            1, MAX_SWEEP_POINTS, "Number of points to sample with lhs or sobol."
        ),
        "seed": _build_integer_schema(
            0, MAX_SEED, "Random seed for sampling points. It does not affect the simulation."
        ),
        "where": {
            "anyOf": [{"type": "string"}, {"type": "array", "items": {"type": "string"}}],
            "description": "Conditions that a point must satisfy to be simulated, such as "
            "services.web.replicas * 2 >= services.db.replicas.",
        },
        "runs": _build_integer_schema(
            1,
            MAX_RUNS,
            "Runs per point. An inconclusive point gets more. Default: the scenario's setting.",
        ),
    }
    needs_points = {"anyOf": [{"required": ["vary"]}, {"required": ["variants"]}]}
    sweep = _build_object_schema(sweep_keys, "scenario") | needs_points
    root = _build_object_schema({"sweep": sweep}, "sweep")
    return {"$schema": JSON_SCHEMA_DRAFT_URL, "title": "netsim sweep", **root}
