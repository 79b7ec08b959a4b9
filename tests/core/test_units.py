"""Quantities are parsed exactly, and misspelled units get a suggestion."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from netsim.core import units


@pytest.mark.parametrize(
    ("parse", "text", "value"),
    [
        (units.parse_duration, "1m30.5s", 90_500_000_000_000),
        (units.parse_bit_rate, "2.5Gbit/s", 2_500_000_000),
        (units.parse_size, "64kB", 64_000),
        (units.parse_size, "64KiB", 65_536),
        (units.parse_memory, "1MB", 2**20),
        (units.parse_events_per_second, "30/m", 0.5),
        (units.parse_fraction, "25%", 0.25),
    ],
)
def test_quantity_is_converted_to_base_unit(
    parse: Callable[[object], float], text: str, value: float
) -> None:
    assert parse(text) == value


@pytest.mark.parametrize(
    ("parse", "value", "suggestion"),
    [
        (units.parse_duration, 5, "5s"),
        (units.parse_duration, "2 minutes", "2m"),
        (units.parse_bit_rate, "10Gbps", "10Gbit"),
        (units.parse_size, "64k", "64KiB"),
        (units.parse_events_per_second, "100 req/s", "100/s"),
    ],
)
def test_wrong_unit_suggests_valid_spelling(
    parse: Callable[[object], float], value: object, suggestion: str
) -> None:
    with pytest.raises(units.UnitError) as caught:
        parse(value)

    assert suggestion in str(caught.value.help).split()


@pytest.mark.parametrize(("rate", "rounded"), [(2e-5, 2e-5), (50.0, 50), (12_346.0, 12_350)])
def test_formatted_rate_can_be_parsed(rate: float, rounded: float) -> None:
    assert units.parse_events_per_second(units.format_events_per_second(rate)) == rounded


def test_formatted_memory_just_below_the_next_unit_can_be_parsed() -> None:
    assert units.parse_memory(units.format_memory(1010 * 2**20)) == 1010 * 2**20


def test_each_unit_has_its_size() -> None:
    durations_ps = {"3ps": 3, "3ns": 3e3, "3us": 3e6, "3µs": 3e6, "3μs": 3e6, "3ms": 3e9}
    durations_ps |= {"2h": 7200e12, "2d": 172_800e12}
    rates_bps = {"3bit": 3, "3kbit": 3e3, "3Mbit": 3e6, "3Tbit": 3e12}
    sizes = {"3B": 3, "3KB": 3e3, "3MB": 3e6, "3GB": 3e9, "3TB": 3e12}
    sizes |= {"3MiB": 3 << 20, "3GiB": 3 << 30, "3TiB": 3 << 40}
    memory = {"3b": 3, "3k": 3 << 10, "1.5g": 3 << 29, "3 GiB": 3 << 30, "3T": 3 << 40}

    assert {text: units.parse_duration(text) for text in durations_ps} == durations_ps
    assert {text: units.parse_bit_rate(text) for text in rates_bps} == rates_bps
    assert {text: units.parse_size(text) for text in sizes} == sizes
    assert {text: units.parse_memory(text) for text in memory} == memory
    assert units.parse_events_per_second("900/h") == 0.25


def test_invalid_quantity_has_the_code_of_its_problem() -> None:
    def get_code(parse: Callable[[object], float], value: object) -> str | None:
        try:
            parse(value)
        except units.UnitError as error:
            return error.code
        return None

    codes_by_parser = {
        units.parse_duration: {-5: "NEGATIVE", "inf": "NOT_A_NUMBER", "5s 3": "UNIT", "0s": None},
        units.parse_size: {"-5kB": "NEGATIVE", "0.1B": "OUT_OF_RANGE", "1025TiB": "OUT_OF_RANGE"},
        units.parse_memory: {"0M": "OUT_OF_RANGE", "1024T": None},
        units.parse_bit_rate: {"0bit": "OUT_OF_RANGE", "101Tbit": "OUT_OF_RANGE", "100Tbit": None},
        units.parse_events_per_second: {"2000000000/s": "OUT_OF_RANGE", "0/s": None},
        units.parse_fraction: {True: "WRONG_TYPE", "101%": "OUT_OF_RANGE", -0.1: "OUT_OF_RANGE"},
        units.parse_relative_precision: {0: "OUT_OF_RANGE", "100%": "OUT_OF_RANGE"},
        lambda x: units.parse_duration(x, positive=True): {"0s": "OUT_OF_RANGE", "100d": None},
        lambda x: units.parse_integer(x, low=0, high=7): {True: "WRONG_TYPE", 8: "OUT_OF_RANGE"},
    }

    for parse, codes in codes_by_parser.items():
        assert {value: get_code(parse, value) for value in codes} == codes


def test_scenario_notation_uses_the_largest_unit_that_fits() -> None:
    durations = ["2d", "36h", "90m", "90s", "1500ms", "250us", "7ns", "3ps", "0s"]
    sizes = ["1.5TiB", "1GiB", "768MiB", "2.25KiB", "512B"]

    assert [units.format_exact_duration(units.parse_duration(x)) for x in durations] == durations
    assert [units.format_memory(units.parse_memory(x)) for x in sizes] == sizes
