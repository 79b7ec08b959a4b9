"""The reasons why `plan` and `sweep` reject a scenario variant without simulating it."""

from __future__ import annotations

from netsim.core.messages import Message, message
from netsim.network.build import build_model
from netsim.network.limits import check_limits
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario


def describe_invalid_scenario(error: ScenarioError) -> Message:
    """Return the first problem of a scenario variant as the reason for rejecting it."""
    return message("analysis.invalid_scenario", problem=error.problems[0].summary)


def describe_first_exceeded_hard_limit(scenario: Scenario) -> Message | None:
    """Check whether a scenario exceeds a hard limit, such as a subnet size, and cannot be run.

    Returns:
        A message about the first such limit, or None if the scenario can be simulated.

    Raises:
        ScenarioError: The model cannot be built.
    """
    limits = () if scenario.ignores_limits else check_limits(build_model(scenario, audit=True))
    return next((limit.detail for limit in limits if limit.blocks_simulation), None)
