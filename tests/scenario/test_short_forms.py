"""Extension keys and short forms mean the same as the text that they replace."""

from __future__ import annotations

import json

import jsonschema
import pytest
import yaml

from netsim.analysis.inputs.loading import loads
from netsim.scenario.json_schema import read_shipped_schema
from netsim.scenario.problems import ScenarioError

HEAD = "netsim: 1\nnodes: {m: {role: manager}}\n"
SHORT = """x-defaults: &defaults {replicas: 3}
x-anything: [1, {unknown: key}]
services:
  web: {<<: *defaults, calls: [{to: db, rate_limit: 5/s, response_size: {p50: 1kB, max: 9kB}}]}
external:
  db: {response_time: {p50: 1ms, p99: 15ms}, rate_limit: 100/s}
"""
LONG = """services:
  web:
    replicas: 3
    calls: [{to: db, rate_limit: {rate: 5/s}, response_size: {percentiles: {p50: 1kB, max: 9kB}}}]
external:
  db: {response_time: {percentiles: {p50: 1ms, p99: 15ms}}, rate_limit: {rate: 100/s}}
"""


def test_short_forms_equal_the_long_ones() -> None:
    short, long = loads(HEAD + SHORT), loads(HEAD + LONG)

    assert (short.services, short.external) == (long.services, long.external)


@pytest.mark.slow
def test_json_schema_accepts_the_short_forms() -> None:
    jsonschema.validate(yaml.safe_load(HEAD + SHORT), json.loads(read_shipped_schema()))


@pytest.mark.parametrize(
    ("text", "code"),
    [
        ("x-netsim: {unknown: key}", "UNKNOWN_KEY"),
        ("external: {db: {response_time: {p50: 9ms, p99: 1ms}}}", "BAD_VALUE"),
        ("external: {db: {response_time: {min: 1ms, max: 9ms}}}", "BAD_VALUE"),
        ("external: {db: {rate_limit: 0/s}}", "OUT_OF_RANGE"),
    ],
)
def test_mistakes_are_still_errors_at_their_line(text: str, code: str) -> None:
    with pytest.raises(ScenarioError) as caught:
        loads(HEAD + text)

    assert {(each.code, each.line) for each in caught.value.problems} == {(code, 3)}


def test_setting_an_extension_is_an_error_because_it_would_change_nothing() -> None:
    with pytest.raises(ScenarioError):
        loads(HEAD + SHORT, overrides={"x-defaults.replicas": "5"})
