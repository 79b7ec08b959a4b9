"""Runs of shipped scenarios that several tests look at."""

from __future__ import annotations

from functools import cache

from netsim import Result
from tests.helpers import ROOT
from tools.record_reports import first


@cache
def once(name: str) -> Result:
    """The first replication of a scenario as it is shipped."""
    return first(ROOT / "scenarios" / f"{name}.yaml")
