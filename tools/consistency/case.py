"""The scenario of one seed, and the runs of it that several claims read."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any

import yaml

import netsim
from netsim.analysis.advice.steady_state import to_steady_state
from netsim.network.build import build_model
from netsim.network.demand import Demand, compute_demand
from tools.consistency.scenarios import generate_scenario


@dataclass
class Case:
    """One seed of a campaign, with a folder for its files. Runs happen when they are first read."""

    seed: int
    folder: Path

    def write(self, name: str, document: dict[str, Any]) -> Path:
        """Write a YAML file, and return its path."""
        (self.folder / name).write_text(yaml.safe_dump(document, sort_keys=False))
        return self.folder / name

    @cached_property
    def document(self) -> dict[str, Any]:
        """The keys of the generated scenario."""
        return generate_scenario(self.seed) | {"seed": self.seed}

    @cached_property
    def file(self) -> Path:
        """Its file."""
        return self.write("scenario.yaml", self.document)

    @cached_property
    def scenario(self) -> netsim.Scenario:
        """The validated scenario."""
        return netsim.load(self.file)

    @cached_property
    def steady(self) -> netsim.Scenario:
        """The scenario at its peak load without events, to which the max load refers."""
        return to_steady_state(self.scenario)

    @property
    def is_steady(self) -> bool:
        """Whether the scenario is its own steady state."""
        return self.scenario.load == self.steady.load and not self.scenario.has_planned_events

    @cached_property
    def demand(self) -> Demand:
        """The demand in the steady state."""
        return compute_demand(build_model(self.steady))

    @cached_property
    def result(self) -> netsim.Result:
        """The result of `netsim run` with its default options, but without the failure matrix."""
        return netsim.run(self.file, failure_matrix=False)
