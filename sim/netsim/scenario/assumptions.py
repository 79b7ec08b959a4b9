"""Assumptions: scenario values that an importer had to estimate."""

from __future__ import annotations

from typing import NamedTuple

from netsim.scenario.problems import PathTuple

#: Name of the service that an importer adds for a reverse proxy in another stack.
EXTERNAL_PROXY_SERVICE_NAME = "outer-proxy"


class Assumption(NamedTuple):
    """An estimated value in a scenario, with the range in which the true value is likely to lie.

    Attributes:
        path: The location of the value in the scenario.
        value: The assumed value, as written in YAML, such as "10ms".
        low: The lower end of the range.
        high: The upper end of the range. If it equals `low`, the value is not varied.
        reason: The explanation in the comment next to the value.
    """

    path: PathTuple
    value: str
    low: str
    high: str
    reason: str
