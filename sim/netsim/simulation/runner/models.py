"""Builds the models of a scenario's variants, which share as much as they can."""

from __future__ import annotations

from dataclasses import replace

from netsim.network.build import build_model, reuse_model
from netsim.network.model.entities import Model
from netsim.scenario.schema.root import Scenario
from netsim.scenario.variants import RUN_KEYS

# Variants that differ only in these scenario keys have the same packet routes.
KEYS_THAT_KEEP_ROUTES = (*RUN_KEYS, "load", "services")
# A search tests a variant at several loads and events, and then rarely returns to it.
MAX_KEPT_VARIANTS = 4


class ModelCache:
    """The first model and the latest ones."""

    def __init__(self) -> None:
        self._models: list[Model] = []

    def get(self, scenario: Scenario) -> Model:
        """Return a variant's model, which is built only if no earlier one can be reused.

        Raises:
            ScenarioError: The variant is invalid.
        """
        for model in self._models:
            if model.scenario is scenario:
                return model
            reused = reuse_model(model, scenario)
            if reused is not None:
                return reused
        return self.add(build_model(scenario))

    def add(self, model: Model) -> Model:
        """Keep a model, let it share the packet routes of equal hardware, and return it."""
        blank = dict.fromkeys(KEYS_THAT_KEEP_ROUTES)
        kept = self._models
        for other in kept:
            if vars(other.scenario) | blank == vars(model.scenario) | blank:
                model = replace(model, packet_routes=other.packet_routes)
                break
        self._models = [*kept[:1], model, *kept[1:MAX_KEPT_VARIANTS]]
        return model
