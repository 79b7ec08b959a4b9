"""The order of a sweep's points, and the verdicts that their neighbors imply."""

from __future__ import annotations

from netsim.analysis.sweep.result import SweepData, SweepPoint
from netsim.analysis.sweep.schedule import Schedule, place_points

Position = tuple[int, int]


def list_rounds(limit: float, *, fail_fast: bool = False) -> list[dict[Position, str | None]]:
    """Schedule 1 to 3 replicas of 100 req/s each, which pass up to a utilization of `limit`."""
    grid = [(replicas, rps) for replicas in (1, 2, 3) for rps in (50, 90, 180)]
    points = [
        SweepPoint(point=n, values={"services.a.replicas": str(replicas), "load": f"{rps}/s"})
        for n, (replicas, rps) in enumerate(grid)
    ]
    sweep = SweepData(scenario="", design="grid", varied=tuple(points[0].values), points=points)
    utilizations = {n: rps / (100 * replicas) for n, (replicas, rps) in enumerate(grid)}
    rounds = []
    for batch in Schedule(place_points(sweep), utilizations, fail_fast).iter_rounds(points):
        for n in batch:
            status = "pass" if utilizations[n] <= limit else "fail"
            points[n] = points[n].model_copy(update={"thresholds": {"t": status}})
        rounds.append({grid[n]: expected for n, expected in batch.items()})
    return [each for each in rounds if each]


def test_passes_on_the_frontier_imply_all_easier_points() -> None:
    first, rest = list_rounds(0.95)

    assert first == {(1, 90): None, (2, 180): None}
    assert rest.pop((1, 180)) is None
    assert list(rest.values()) == ["pass"] * 6


def test_failures_imply_only_harder_points() -> None:
    first, second, rest = list_rounds(0.7)

    assert (set(first), set(second)) == ({(1, 90), (2, 180)}, {(1, 50), (2, 90), (3, 180)})
    assert rest == {(1, 180): "fail", (2, 50): "pass", (3, 90): "pass", (3, 50): "pass"}


def test_fail_fast_starts_with_the_overloaded_corner() -> None:
    assert list_rounds(0.95, fail_fast=True)[0] == {(1, 180): None}


def test_point_implies_nothing_about_another_choice() -> None:
    choices = [("rr", "2x"), ("rr", "1x"), ("lc", "1x")]
    points = [
        SweepPoint(point=n, values={"services.a.ipvs.scheduler": name, "load": load})
        for n, (name, load) in enumerate(choices)
    ]
    sweep = SweepData(scenario="", design="grid", varied=tuple(points[0].values), points=points)

    hard, easy, other = place_points(sweep).values()

    assert (hard.is_at_least(easy), hard.is_at_least(other)) == (True, False)
