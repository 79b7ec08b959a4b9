"""Tests of reading sweep files, and of their JSON Schema."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import jsonschema
import pytest
import yaml

from netsim.analysis.inputs.loading import load
from netsim.analysis.sweep.json_schema import build_sweep_schema
from netsim.analysis.sweep.result import expand_variant
from netsim.analysis.sweep.spec import apply_point, read_sweep_file
from netsim.scenario.overrides import Overrides
from netsim.scenario.problems import ScenarioError
from tests.helpers import REPO_ROOT

WriteSweep = Callable[..., Path]
VARY = "vary: {services.web.replicas: [1, 2]}"


def matches_schema(file: Path) -> bool:
    validator = jsonschema.Draft7Validator(build_sweep_schema())
    return validator.is_valid(yaml.safe_load(file.read_text()))


def test_schema_is_valid() -> None:
    jsonschema.Draft7Validator.check_schema(build_sweep_schema())


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings",
    [
        VARY,
        "vary: {load.users.rate: {from: 1/s, to: 9/s, steps: 2, log: true}}",
        f"{VARY}, design: sobol, points: 8, seed: 3, runs: 2",
        f"{VARY}, where: services.web.replicas > 1",
        "variants: {a: {}, b: null, c: {networks.n.encrypted: true}}, measure: [max_load]",
    ],
)
def test_reader_and_schema_accept_valid_file(write_sweep: WriteSweep, settings: str) -> None:
    file = write_sweep(settings)

    assert read_sweep_file(file).list_parameter_combinations()
    assert matches_schema(file)


@pytest.mark.parametrize(
    "settings",
    [
        "vary: {}",
        "vary: {services.web.replicas: []}",
        "vary: {services.web.replicas: 3}",
        "vary: {services.web.replicas: {from: 1}}",
        "vary: {services.web.replicas: {from: 1, to: 2, stride: 3}}",
        "vary: {services.web.replicas: {from: 1, to: 2, steps: 0}}",
        f"{VARY}, design: random",
        f"{VARY}, design: lhs, points: 0",
        f"{VARY}, runs: 0",
        f"{VARY}, when: []",
        f"{VARY}, where: 3",
        "runs: 2",
        "variants: {}",
        "variants: {a: [1]}",
        f"{VARY}, measure: [speed]",
    ],
)
def test_reader_and_schema_reject_invalid_file(write_sweep: WriteSweep, settings: str) -> None:
    file = write_sweep(settings)

    with pytest.raises(ScenarioError):
        read_sweep_file(file)
    assert not matches_schema(file)


def test_all_problems_are_reported_with_their_positions(write_sweep: WriteSweep) -> None:
    file = write_sweep(VARY)
    file.write_text(
        """sweep:
  scenario: scenario.yaml
  vary:
    services.web.replica: [1]
    load.users.rate: {from: 1/s}
  design: lhc
  where: services.web.replicas > 3
  point: 5
"""
    )

    with pytest.raises(ScenarioError) as caught:
        read_sweep_file(file)

    assert [(p.line, p.col, p.code, p.path) for p in caught.value.problems] == [
        (4, 5, "UNKNOWN_KEY", "sweep.vary.services.web.replica"),
        (5, 5, "BAD_VALUE", "sweep.vary.load.users.rate"),
        (6, 11, "BAD_VALUE", "sweep.design"),
        (7, 10, "BAD_VALUE", "sweep.where"),
        (8, 3, "UNKNOWN_KEY", "sweep.point"),
    ]


def test_wrong_and_conflicting_paths_of_variants_are_reported(write_sweep: WriteSweep) -> None:
    variants = "variants: {a: {networks.n.encrypt: true}, b: {services.web.replicas: 3}}"

    with pytest.raises(ScenarioError) as caught:
        read_sweep_file(write_sweep(f"{VARY}, {variants}"))

    assert [(p.code, p.path) for p in caught.value.problems] == [
        ("UNKNOWN_KEY", "sweep.variants.a.networks.n.encrypt"),
        ("BAD_VALUE", "sweep.variants.b.services.web.replicas"),
    ]


def test_every_variant_gets_the_same_samples(write_sweep: WriteSweep) -> None:
    sampled = "vary: {load.users.rate: {from: 1/s, to: 99/s}}, design: lhs, points: 3"

    spec = read_sweep_file(write_sweep(f"{sampled}, variants: {{a: {{}}, b: {{seed: 2}}}}"))

    variants, rates = zip(*(p.values() for p in spec.list_parameter_combinations()), strict=True)
    assert variants == tuple("aaabbb")
    assert rates[:3] == rates[3:]


@pytest.mark.slow
@pytest.mark.parametrize(
    "file", sorted((REPO_ROOT / "scenarios" / "sweeps").glob("*.yaml")), ids=lambda file: file.stem
)
def test_shipped_sweep_has_only_valid_points_and_current_keys(file: Path) -> None:
    spec = read_sweep_file(file)

    assert matches_schema(file)
    for values in spec.list_parameter_combinations():
        load(spec.scenario, expand_variant(spec.variants, values))


@pytest.mark.parametrize(
    ("settings", "code"),
    [
        (f"{VARY}, design: lhs", "MISSING"),
        (f"{VARY}, points: 5", "BAD_VALUE"),
        ("variants: {a: {}}, design: lhs, points: 5", "BAD_VALUE"),
        ("vary: {seed: &x {from: 1, to: 900, steps: 900}, draw: *x}", "TOO_LARGE"),
    ],
)
def test_design_and_points_must_fit_together(
    write_sweep: WriteSweep, settings: str, code: str
) -> None:
    with pytest.raises(ScenarioError) as caught:
        read_sweep_file(write_sweep(settings))

    assert [problem.code for problem in caught.value.problems] == [code]


def test_load_of_a_point_multiplies_that_of_the_command() -> None:
    assert apply_point(Overrides(load=2), {"load": "3x"}).load == 6
