"""What tests of the flow engine share."""

from __future__ import annotations

import pytest

from netsim.simulation.analytic import probe


@pytest.fixture
def few_probes(monkeypatch: pytest.MonkeyPatch) -> None:
    """A hundred requests are asked what they cost, and not hundreds: for loads whose requests are alike but for the tasks and cores
    that they meet in turn. What as many as usual say is held against the fast engine in test_against_fast.py."""
    monkeypatch.setattr(probe, "PROBES", 100)
