"""The assumed costs of programs, compared with the output of benchmarks/lab/program_costs.py.

The presets are based on calibration.jsonl in tests/data/lab/programs.
"""

from __future__ import annotations

import json
from typing import Any

import pytest

from netsim.core.units import parse_duration
from netsim.scenario.programs import identify_program
from tests.helpers import REPO_ROOT, SECOND_PS

FOLDER = REPO_ROOT / "tests/data/lab/programs"


def load_measurements(file_name: str) -> dict[str, dict[str, Any]]:
    """Return the results at saturation by program."""
    rows = map(json.loads, (FOLDER / file_name).read_text().splitlines())
    return {row["name"]: row["saturated"] for row in rows}


def parse_cpu_range_s(cost: dict[str, Any]) -> list[float]:
    return [parse_duration(text) / SECOND_PS for text in cost["cpu"]]


CALIBRATION = load_measurements("calibration.jsonl")


@pytest.mark.parametrize(
    "image",
    [
        "adminer:4",
        "caddy:2",
        "dokuwiki/dokuwiki",
        "haproxy:2.6",
        "mediawiki:1.39",
        "nodered/node-red",
        "redmine:5",
        "tomsquest/docker-radicale",
        "traefik:v3",
    ],
)
def test_known_image_is_assumed_to_cost_what_was_measured(image: str) -> None:
    (measured,) = (row for name, row in CALIBRATION.items() if name in image)
    _, value_s, _ = parse_cpu_range_s(identify_program(image).facts["cost"])
    # The presets are rounded to two digits.
    assert value_s == pytest.approx(measured["app"]["cpu_s"] / measured["requests"], rel=0.05)


@pytest.mark.parametrize("name", ["adminer", "mediawiki", "redmine"])
def test_known_image_is_assumed_to_make_the_measured_database_calls(name: str) -> None:
    requests, database = CALIBRATION[name]["requests"], CALIBRATION[name]["backend"]
    calls = identify_program(name).facts["cost"]["calls"]["database"]
    assert calls["count"] == pytest.approx(database["statements"] / requests, abs=0.5)
    total_s = calls["count"] * parse_cpu_range_s(calls)[1]
    assert total_s == pytest.approx(database["cpu_s"] / requests, rel=0.05)


@pytest.mark.parametrize(
    ("name", "image", "software"),
    [
        ("django", "example/site", "gunicorn"),
        ("flask", "example/site", "gunicorn"),
        ("fastapi", "example/site", "uvicorn"),
        ("fastify", "example/site", "node"),
        ("redmine", "example/site", "puma"),
        ("mediawiki", "example/site", "php-fpm"),
        ("tomcat", "tomcat:10", None),
        ("prometheus", "prom/prometheus", None),
        ("registry", "registry:2", None),
        *((name, "example/site", None) for name in ("fastify", "redmine")),
    ],
)
def test_range_of_a_runtime_or_family_contains_its_measured_members(
    name: str, image: str, software: str | None
) -> None:
    low_s, _, high_s = parse_cpu_range_s(identify_program(image, software=software).facts["cost"])
    assert low_s < CALIBRATION[name]["app"]["cpu_s"] / CALIBRATION[name]["requests"] < high_s
