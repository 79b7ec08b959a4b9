"""Builds the models of a scenario's variants, which share as much as they can."""

from __future__ import annotations

from dataclasses import replace

from netsim.core.messages import Message, message
from netsim.network.build import KEYS_UNUSED_BY_BUILD, build_model, reuse_model
from netsim.network.limits import check_limits
from netsim.network.model.entities import Model
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario

# Variants that differ only in these scenario keys have the same packet routes.
KEYS_THAT_KEEP_ROUTES = (*KEYS_UNUSED_BY_BUILD, "load", "services")
# A search tests a variant at several loads and events, and then rarely returns to it.
MAX_KEPT_VARIANTS = 4


class ModelCache:
    """The first model and the latest ones. Any thread can use it."""

    def __init__(self) -> None:
        self._models: list[Model] = []

    def get(self, scenario: Scenario) -> Model:
        """Return a variant's model, which is built only if no earlier one can be reused.

        Raises:
            ScenarioError: The variant is invalid.
        """
        reused = (x if x.scenario is scenario else reuse_model(x, scenario) for x in self._models)
        return next(filter(None, reused), None) or self.add(build_model(scenario))

    def add(self, model: Model) -> Model:
        """Keep a model, let it share the packet routes of equal hardware, and return it."""
        blank, kept = dict.fromkeys(KEYS_THAT_KEEP_ROUTES), self._models
        for other in kept:
            if vars(other.scenario) | blank == vars(model.scenario) | blank:
                model = replace(model, packet_routes=other.packet_routes)
                break
        self._models = [*kept[:1], model, *kept[1:MAX_KEPT_VARIANTS]]
        return model


def describe_invalid_scenario(error: ScenarioError, *, with_help: bool = False) -> Message:
    """Return the first problem of a scenario variant as the reason for rejecting it.

    `with_help` adds the next step, which applies only if the user wrote the variant.
    """
    first = error.problems[0]
    text = f"{first.summary}; {first.help}" if with_help and first.help else first.summary
    return message("analysis.invalid_scenario", problem=text)


def describe_first_exceeded_hard_limit(scenario: Scenario) -> Message | None:
    """Check whether a scenario exceeds a hard limit, such as a subnet size, and cannot be run.

    Returns:
        A message about the first such limit, or None if the scenario can be simulated.

    Raises:
        ScenarioError: The model cannot be built.
    """
    limits = () if scenario.ignores_limits else check_limits(build_model(scenario, audit=True))
    return next((limit.detail for limit in limits if limit.blocks_simulation), None)
