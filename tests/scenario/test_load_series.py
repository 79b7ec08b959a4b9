"""Request rates can be replayed from a CSV file."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.analysis.inputs.loading import load
from netsim.core.time_units import PS_PER_S
from netsim.scenario import ScenarioError
from netsim.scenario.schema.load import ArrivalRate

TEXT = """
netsim: 1
duration: 60s
nodes: {n: {role: manager}}
services: {web: {ports: ["80:80"]}}
load: {users: {from: outside, to: "web:80", rate: %s}}
"""

DAY = "time,rate\n2026-12-20T00:00:00,10\n2026-12-20T12:00:00,1200/m\n2026-12-21T00:00:00,5\n"


def load_rate(rate: str, csv_text: str, folder: Path) -> ArrivalRate | None:
    """Load a scenario with the given `rate` next to a file `day.csv`."""
    (folder / "day.csv").write_text(csv_text)
    (folder / "scenario.yaml").write_text(TEXT % rate)
    return load(folder / "scenario.yaml").load["users"].rate


@pytest.mark.parametrize(
    "csv_text", [DAY, "3,10\n43203,20\n\n24h3s,5\n", "06:30,10\n18:30:00,20\n30:30,5\n"]
)
@pytest.mark.parametrize(
    ("rate", "kind"), [("day.csv", "poisson"), ("{constant: day.csv}", "constant")]
)
def test_all_time_formats_give_same_points(
    csv_text: str, rate: str, kind: str, tmp_path: Path
) -> None:
    points = ((0, 10.0), (43_200 * PS_PER_S, 20.0), (86_400 * PS_PER_S, 5.0))

    assert load_rate(rate, csv_text, tmp_path) == ArrivalRate(kind, points)


def test_speed_compresses_time(tmp_path: Path) -> None:
    rate = load_rate("{poisson: {series: day.csv, speed: 1440}}", DAY, tmp_path)

    assert rate == ArrivalRate(
        "poisson", ((0, 10.0), (30 * PS_PER_S, 20.0), (60 * PS_PER_S, 5.0)), speed=1440
    )


@pytest.mark.parametrize(
    ("rate", "csv_text", "code", "culprit"),
    [
        ("day.csv", "0,10\n60,many\n", "BAD_VALUE", "60,many"),
        ("day.csv", "0,10\n60,-5\n", "BAD_VALUE", "60,-5"),
        ("day.csv", "0,10\ntime,rate\n", "BAD_VALUE", "line 2"),
        ("day.csv", "60,10\n0,10\n", "BAD_VALUE", "line 2"),
        ("day.csv", "time,rate\n", "BAD_VALUE", "day.csv"),
        ("night.csv", DAY, "NO_FILE", "night.csv"),
        ("{constant: {series: day.csv, speed: 0}}", DAY, "BAD_VALUE", "speed"),
        ("{constant: {series: day.csv, pace: 9}}", DAY, "UNKNOWN_KEY", "pace"),
    ],
)
def test_invalid_series_gives_one_problem_that_names_the_culprit(
    rate: str, csv_text: str, code: str, culprit: str, tmp_path: Path
) -> None:
    with pytest.raises(ScenarioError) as caught:
        load_rate(rate, csv_text, tmp_path)

    (problem,) = caught.value.problems
    assert problem.code == code
    assert culprit in problem.message


def test_time_of_day_has_seconds(tmp_path: Path) -> None:
    rate = load_rate("day.csv", "08:30:05,10\n08:31:20.5,20\n", tmp_path)

    assert rate.points == ((0, 10), (75.5 * PS_PER_S, 20))


def test_hash_of_a_scenario_changes_with_its_series(tmp_path: Path) -> None:
    load_rate("day.csv", "0,10\n", tmp_path)
    before = load(tmp_path / "scenario.yaml").sha256

    (tmp_path / "day.csv").write_text("0,20\n")

    assert load(tmp_path / "scenario.yaml").sha256 != before


@pytest.mark.parametrize(
    ("name", "rate_per_s"),
    [
        ("GET /home", 600),
        ("GET /h", 600),
        ("/minutes/latest", 600),
        ("shop.example/day", 600),
        ("shop/help", 600),
        ("upper_half", 600),
        ("morph", 600),
        ("sum(rate(http_requests_total[5m]))", 600),
        ("GET /home (req/min)", 10),
        ("requests_per_minute", 10),
        ("RequestsPerMinute", 10),
        ("Requests / min", 10),
        ("RPM", 10),
        ("req/5min", 2),
        ("rph", 1 / 6),
        ("requests/day", 1 / 144),
        ("kreq/s", 600_000),
        ("requests per hour (thousands)", 1000 / 6),
    ],
)
def test_unit_of_a_header_consists_of_whole_words(name, rate_per_s, tmp_path: Path) -> None:
    rate = load_rate("day.csv", f"time,{name}\n0,600\n", tmp_path)

    assert rate.points == ((0, pytest.approx(rate_per_s)),)


@pytest.mark.parametrize(
    "name", ["req/fortnight", "requests per host", "Mreq/day", "MB/s", "hourly hits", "rps (rpm)"]
)
def test_unknown_unit_of_a_header_is_refused(name: str, tmp_path: Path) -> None:
    with pytest.raises(ScenarioError) as caught:
        load_rate("day.csv", f"time,{name}\n0,600\n", tmp_path)

    assert "line 1" in caught.value.problems[0].message


@pytest.mark.parametrize("missing", ["", "NaN", "null"])
def test_line_without_a_first_sample_does_not_replace_the_header(missing, tmp_path: Path) -> None:
    rate = load_rate("day.csv", f"time,requests_per_minute\n0,{missing}\n5,600\n", tmp_path)

    assert rate.points == ((0, 10),)


@pytest.mark.parametrize("text", ["time,rpm\n0,6.0E+02\n", "time,rpm\n[s],[-]\n0,600\n"])
def test_header_keeps_its_unit_above_an_exponent_or_a_second_line(text, tmp_path: Path) -> None:
    assert load_rate("day.csv", text, tmp_path).points == ((0, 10),)
