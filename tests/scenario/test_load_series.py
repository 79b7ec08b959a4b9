"""Load from a recorded table: its points, a day in a minute, and what is said of a table that cannot be read."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.load import ArrivalRate
from tests.helpers import S, scenario_from

TEXT = """
netsim: 1
duration: 60s
nodes: {n: {role: manager}}
services: {web: {ports: ["80:80"]}}
load: {users: {from: outside, to: "web:80", arrivals: %s}}
"""
DAY = "time,rate\n2026-12-20T00:00:00,10\n2026-12-20T12:00:00,1200/m\n2026-12-21T00:00:00,5\n"


def arrivals(words: str, table: str, folder: Path) -> ArrivalRate | None:
    (folder / "day.csv").write_text(table)
    return scenario_from(TEXT % words, folder).load["users"].rate


def test_the_points_of_a_table(tmp_path: Path) -> None:
    points = ((0, 10.0), (43_200 * S, 20.0), (86_400 * S, 5.0))
    assert arrivals("day.csv", DAY, tmp_path) == ArrivalRate("poisson", points)
    assert arrivals("{constant: day.csv}", "3,10\n43203,20\n\n24h3s,5\n", tmp_path) == ArrivalRate(
        "constant", points
    )
    assert arrivals("day.csv", "06:30,10\n18:30:00,20\n30:30,5\n", tmp_path) == ArrivalRate(
        "poisson", points
    )


def test_a_day_in_a_minute(tmp_path: Path) -> None:
    found = arrivals("{poisson: {series: day.csv, speed: 1440}}", DAY, tmp_path)
    assert found == ArrivalRate("poisson", ((0, 10.0), (30 * S, 20.0), (60 * S, 5.0)))


@pytest.mark.parametrize(
    ("words", "table", "told"),
    [
        (
            "day.csv",
            "0,10\n60,many\n",
            "a time and a rate, like 60,1200 or 08:30,1200, got 60, many in line 2 of day.csv",
        ),
        ("day.csv", "60,10\n0,10\n", "lines in order of time, got 0, 10 in line 2"),
        ("day.csv", "time,rate\n", "got day.csv without any"),
        ("night.csv", DAY, "no such file"),
        ("{constant: {series: day.csv, speed: 0}}", DAY, "a speed above 0"),
        ("{constant: {series: day.csv, pace: 9}}", DAY, "series and speed, got pace"),
    ],
)
def test_what_cannot_be_read(words: str, table: str, told: str, tmp_path: Path) -> None:
    with pytest.raises(ScenarioError) as error:
        arrivals(words, table, tmp_path)
    assert told in str(error.value)
    assert len(error.value.problems) == 1
