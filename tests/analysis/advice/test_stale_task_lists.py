"""Checks the remedies for a proxy, such as Traefik, that polls the list of a service's tasks.

Both were validated on a real swarm. An application that kept serving after SIGTERM lost none of
1,429 requests, and polling every second instead of every 15 s cut the failures to a third.
"""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim

FILE = Path(__file__).parent / "traefik.yaml"
UPDATE = {"runs": 1}
KILLED_TASK = {"operations": [], "faults": "[{at: 5s, kill_task: random(app)}]"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("overrides", "remedy_code"),
    [(UPDATE, "change.serve_after_sigterm"), (KILLED_TASK, "change.poll_faster")],
    ids=["update", "killed-task"],
)
def test_remedy_halves_the_failed_requests(overrides: dict[str, object], remedy_code: str) -> None:
    summary = netsim.run(netsim.load(FILE, overrides), advice="quick", failure_matrix=False).summary
    (cause,) = (cause for cause in summary.causes if cause.code == "stale_backends")
    remedy = summary.recommendations[0]
    duration = {"duration": f"{remedy.duration_s:g}s"} if remedy.duration_s else {}

    changed = netsim.run(netsim.load(FILE, overrides | remedy.set | duration), advice="none")

    assert (cause.where, cause.message.params["interval_s"]) == ("app", 15)
    assert remedy.title.code == remedy_code
    assert remedy.after.failed_requests < 0.5 * remedy.before.failed_requests
    assert changed.failovers[0].failed_requests == pytest.approx(remedy.after.failed_requests)
