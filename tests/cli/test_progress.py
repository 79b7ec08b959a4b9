"""How far a search is, and what a plan says that was stopped."""

from __future__ import annotations

import os
import signal
from pathlib import Path

import pytest

from netsim.analysis.plan.search import plan
from netsim.cli.plan import plan_text
from netsim.cli.progress import Narrowing

SCENARIO = """netsim: 1
name: one-core
duration: 3s
warmup: 1s
nodes: {m: {role: manager, cores: 1}}
services: {web: {ports: ["80:80"], work: {cpu: {exponential: {mean: 10ms}}, workers: 200}}}
load: {users: {from: outside, to: "web:80", rate: {poisson: 20/s}, connection: {pool: 500}}}
"""


def test_a_search_says_between_what_it_is_and_how_long_it_takes() -> None:
    """Ten seconds a point; from a factor of 4 to one of 1.21 are three halvings, and one more point checks them."""
    now = iter([0.0, *(10.0 * k for k in range(2, 9))])
    search = Narrowing(0.1, lambda: next(now))
    assert search.told("100/s", "good", 100) == "100/s: holds; looking for a point that fails"
    assert search.told("400/s", "bad", 400) == "400/s: fails; between 100 and 400; about 40 s left"
    assert (
        search.told("200/s", "open", 200)
        == "200/s: undecided; between 100 and 400; about 40 s left"
    )
    assert search.told("250/s", "good", 250) == "250/s: holds; between 250 and 400; about 30 s left"
    assert search.told("all nodes", "good", None) == "all nodes: holds"


def test_a_plan_that_is_stopped_says_what_it_knows(tmp_path: Path) -> None:
    (tmp_path / "one.yaml").write_text(SCENARIO)

    decided = []

    def stop(text: str, side: str, at: float | None) -> None:
        if not decided:
            os.kill(os.getpid(), signal.SIGINT)
        decided.append(text)

    found = plan(
        tmp_path / "one.yaml",
        max_load="users",
        keep=["nodes.m-1.cpu < 80%"],
        engine="fast",
        on_point=stop,
    )
    assert found.interrupted
    assert found.low == 20
    assert found.high is None
    text = plan_text(found)
    assert "\nStopped early: at least 20/s.\n" in text
    assert "\n1 point, 5 replications" in text
    assert "the interval is as far as the search had come" in text


@pytest.mark.parametrize(("seconds", "text"), [(0.2, "10 s"), (44, "40 s"), (170, "3 min")])
def test_times_left_are_round(seconds: float, text: str) -> None:
    now = iter([0.0, 2 * seconds])
    search = Narrowing(0.5, lambda: next(now))
    search.told("1", "good", 1.0)
    assert search.told("1.1", "bad", 1.1).endswith(f"about {text} left")
