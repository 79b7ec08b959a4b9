"""Tests of the axes of a sweep and of the designs that combine them."""

from __future__ import annotations

import math
from collections import Counter

import pytest

from netsim.analysis.sweep.axes import (
    AxisError,
    ValueListSweepAxis,
    generate_parameter_combinations,
    parse_axis,
)
from netsim.analysis.sweep.quantity import to_base_unit

SAMPLED_AXES = {
    "count": parse_axis({"from": 1, "to": 8}),
    "delay": parse_axis({"from": "0ms", "to": "64ms"}),
    "name": parse_axis(["a", "b"]),
}


def test_grid_lists_all_combinations_in_order() -> None:
    axes = {"a": parse_axis([1, 2]), "b": parse_axis({"from": "100/s", "to": "300/s", "steps": 3})}

    points = generate_parameter_combinations(axes, "grid", 0, 1)

    assert points == [{"a": a, "b": b} for a in "12" for b in ("100/s", "200/s", "300/s")]


@pytest.mark.parametrize(
    ("axis", "values"),
    [
        ({"from": 1, "to": 4, "steps": 9}, ("1", "2", "3", "4")),
        ({"from": "1ms", "to": "100ms", "steps": 3, "log": True}, ("1ms", "10ms", "100ms")),
        ({"from": 0.5, "to": 1, "steps": 2}, ("0.5", "1")),
        ({"from": 1, "to": 2.0, "steps": 3}, ("1", "1.5", "2")),
        ({"from": 2, "to": 32, "steps": 3, "log": True}, ("2", "8", "32")),
        ({"from": 3, "to": 9, "steps": 1}, ("3",)),
    ],
)
def test_range_has_evenly_spaced_distinct_values(axis: object, values: tuple[str, ...]) -> None:
    assert parse_axis(axis).list_grid_values() == values


def test_list_values_become_yaml_text() -> None:
    axis = parse_axis([{"poisson": "5/s"}, "200/s", True])

    assert axis == ValueListSweepAxis(('{"poisson": "5/s"}', "200/s", "true"))


def test_integer_range_includes_both_ends() -> None:
    axis = parse_axis({"from": 3, "to": 5})

    assert [axis.get_value(at) for at in (0, 0.5, 0.999999, 1)] == ["3", "4", "5", "5"]


@pytest.mark.parametrize("design", ["lhs", "sobol"])
def test_sampled_design_has_one_point_in_each_stratum(design: str) -> None:
    points = generate_parameter_combinations(SAMPLED_AXES, design, 64, 7)

    delays_ms = sorted(int(float(point["delay"].removesuffix("ms"))) for point in points)
    assert delays_ms == list(range(64))
    assert Counter(point["name"] for point in points) == {"a": 32, "b": 32}
    assert Counter(point["count"] for point in points) == dict.fromkeys("12345678", 8)


@pytest.mark.parametrize("design", ["lhs", "sobol"])
def test_sampled_design_depends_only_on_the_seed(design: str) -> None:
    points = generate_parameter_combinations(SAMPLED_AXES, design, 64, 7)

    assert points == generate_parameter_combinations(SAMPLED_AXES, design, 64, 7)
    assert points != generate_parameter_combinations(SAMPLED_AXES, design, 64, 8)


@pytest.mark.parametrize(
    "axis",
    [
        [],
        3,
        {"from": "1ms", "to": "2s"},
        {"from": 1},
        {"from": 0, "to": 3, "log": True},
        {"from": 1, "to": 3, "log": "yes"},
        {"from": 5, "to": 3},
        {"from": 1, "to": 3, "step": 2},
        {"from": 1, "to": 3, "steps": 0},
    ],
)
def test_invalid_axis_is_rejected(axis: object) -> None:
    with pytest.raises(AxisError):
        parse_axis(axis)


@pytest.mark.parametrize(
    ("axis", "value", "snapped"),
    [
        ({"from": 2, "to": 6}, "3", 0.25),
        ({"from": 2, "to": 32, "log": True}, "5", math.log(2.5, 16)),
        (["20ms", "40ms", "0.1s"], "40ms", 0.25),
        (["rr", "lc", "sh"], "lc", 0.5),
    ],
)
def test_position_snaps_to_that_of_its_value(axis: object, value: str, snapped: float) -> None:
    parsed = parse_axis(axis)

    assert (parsed.get_value(0.35), parsed.snap_position(0.35)) == (value, pytest.approx(snapped))


def test_quantities_are_converted_to_base_units() -> None:
    texts = ("250ms", "3Mbit", "2KiB", "120/m", "15%", "73/month", "3parsecs")

    assert list(map(to_base_unit, texts)) == pytest.approx([0.25, 3e6, 2048, 2, 0.15, 0.1, None])
