"""Checks the proposals for a proxy, such as Traefik, that polls the list of a service's tasks.

Two were validated on a real swarm. An application that kept serving after SIGTERM lost none of
1,429 requests, and polling every second instead of every 15 s cut the failures to a third.
"""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from tests.analysis.recommend.proposals import propose

pytestmark = pytest.mark.slow

FILE = Path(__file__).parent / "traefik.yaml"
UPDATE = {"runs": 1}
KILLED_TASK = {"operations": [], "faults": "[{at: 5s, kill_task: random(app)}]"}


@pytest.mark.full
@pytest.mark.parametrize(
    ("overrides", "validated"),
    [(UPDATE, "change.serve_after_sigterm"), (KILLED_TASK, "change.poll_faster")],
    ids=["update", "killed-task"],
)
def test_proposals_halve_the_failed_requests(overrides: dict[str, object], validated: str) -> None:
    scenario = netsim.load(FILE, overrides)
    summary = netsim.run(scenario, effort="quick", failure_matrix=False).summary
    (cause,) = (cause for cause in summary.causes if cause.code == "stale_backends")
    recommendation = summary.recommendations[0]
    (alternative,) = propose(validated.removeprefix("change."), scenario, "app")
    duration = {"duration": f"{recommendation.duration_s:g}s"} if recommendation.duration_s else {}

    recommended_failed, alternative_failed = (
        netsim.run(netsim.load(FILE, overrides | dict(each) | duration), effort="verdict")
        .failovers[0]
        .failed_requests
        for each in (recommendation.set, alternative.cli_overrides)
    )

    assert (cause.where, cause.message.params["interval_s"]) == ("app", 15)
    assert recommendation.title.code == "change.proxy_vip"  # It needs only a label.
    assert recommended_failed == pytest.approx(recommendation.after.failed_requests)
    assert max(recommended_failed, alternative_failed) < 0.5 * recommendation.before.failed_requests
