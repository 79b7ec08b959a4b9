"""Builds the models of a scenario's variants, which share as much as they can."""

from __future__ import annotations

from dataclasses import replace

from netsim.core.messages import Message, message
from netsim.network.build import build_model, reuse_model
from netsim.network.limits import check_limits
from netsim.network.model.entities import Model
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario

# Variants that differ only in these scenario keys have the same packet routes.
KEYS_THAT_KEEP_ROUTES = ("duration", "warmup", "load", "thresholds", "faults", "operations")
# The same holds for these keys of a service.
SERVICE_KEYS_THAT_KEEP_ROUTES = ("work", "resources")


class ModelCache:
    """The first model of each distinct swarm. Any thread can use it."""

    def __init__(self) -> None:
        self._first_model_by_swarm: list[tuple[object, Model]] = []

    def get(self, scenario: Scenario) -> Model:
        """Return a variant's model, which is built only if no earlier one can be reused.

        Raises:
            ScenarioError: The variant is invalid.
        """
        models = (model for _, model in self._first_model_by_swarm)
        reused = (x if x.scenario is scenario else reuse_model(x, scenario) for x in models)
        return next(filter(None, reused), None) or self.add(build_model(scenario))

    def add(self, model: Model) -> Model:
        """Let a model share its packet routes with the others of the same swarm, and return it."""
        blank = dict.fromkeys(SERVICE_KEYS_THAT_KEEP_ROUTES)
        services = {name: vars(spec) | blank for name, spec in model.scenario.services.items()}
        swarm = vars(model.scenario) | dict.fromkeys(KEYS_THAT_KEEP_ROUTES) | {"services": services}
        swarm["placement"] = model.placement
        for other, first in self._first_model_by_swarm:
            if other == swarm:
                return replace(model, packet_routes=first.packet_routes)
        self._first_model_by_swarm.append((swarm, model))
        return model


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
