"""The JSON Schema agrees with the loader, and the models have the documented defaults."""

from __future__ import annotations

import json
from pathlib import Path

import jsonschema
import pytest
import yaml

from netsim.analysis.inputs.loading import load, loads
from netsim.core.time_units import PS_PER_S
from netsim.scenario.json_schema import read_shipped_schema
from tests.scenario.helpers import (
    CORPUS,
    SHIPPED_SCENARIOS,
)
from tools import scenario_schema


@pytest.fixture(scope="module")
def validator() -> jsonschema.Draft7Validator:
    return jsonschema.Draft7Validator(scenario_schema.build_schema())


@pytest.mark.slow
def test_shipped_schema_matches_models() -> None:
    assert read_shipped_schema() == scenario_schema.format_schema()


@pytest.mark.slow
def test_schema_is_valid_draft_07() -> None:
    jsonschema.Draft7Validator.check_schema(scenario_schema.build_schema())


@pytest.mark.full
@pytest.mark.parametrize("path", SHIPPED_SCENARIOS, ids=lambda p: p.stem)
def test_shipped_scenario_satisfies_schema_and_loads(
    path: Path, validator: jsonschema.Draft7Validator
) -> None:
    as_json = json.loads(
        json.dumps(yaml.safe_load(path.read_text()))
    )  # Converts all keys to strings.
    validator.validate(as_json)
    assert load(path).name == path.stem


@pytest.mark.parametrize(
    "name",
    [
        "unknown-key",
        "rate-gbps",
        "role-typo",
        "bare-duration",
        "count-zero",
        "no-nodes",
        "version-two",
    ],
)
def test_schema_rejects_what_loader_rejects(
    name: str, validator: jsonschema.Draft7Validator
) -> None:
    text = (CORPUS / f"{name}.yaml").read_text()
    with pytest.raises(jsonschema.ValidationError):
        validator.validate(yaml.safe_load(text))


@pytest.mark.slow
def test_every_key_has_description() -> None:
    def walk(schema: object, at: str) -> None:
        if isinstance(schema, dict):
            for name, field in schema.get("properties", {}).items():
                assert "description" in field, f"{at}.{name}"
            for key, item in schema.items():
                walk(item, f"{at}.{key}")
        elif isinstance(schema, list):
            for item in schema:
                walk(item, at)

    walk(scenario_schema.build_schema()["definitions"], "")


BASE = "netsim: 1\nnodes: {m: {role: manager}}\n"


def test_run_settings_have_documented_defaults() -> None:
    scenario = loads(BASE)
    assert (scenario.seed, scenario.duration, scenario.runs) == (1, 60 * PS_PER_S, 5)
    assert scenario.warmup == 6 * PS_PER_S  # 10% of the duration.
    assert loads(BASE + "duration: 20s\n").warmup == 5 * PS_PER_S
    assert loads(BASE + "warmup: 0s\n").warmup == 0


@pytest.mark.parametrize(
    ("keys", "is_valid"),
    [
        ({"duration": "10 s", "networks": {"app": None}}, True),
        ({"nodes": {"m": {"machine": "aws/c5.large"}}}, True),
        ({"nodes": {"m": {"machine": "aws/c5.huge"}}}, False),
    ],
)
def test_editors_accept_what_netsim_accepts(keys, is_valid):
    validator = jsonschema.Draft7Validator(json.loads(read_shipped_schema()))

    assert validator.is_valid({"netsim": 1, "nodes": {"m": {}}} | keys) == is_valid
