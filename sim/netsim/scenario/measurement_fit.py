"""The values with which a scenario reproduces the response times under its `measured` keys.

An import from a log has to guess the CPU times, and assumes that the rest of each response time is
a wait. While that wait is listed under `assumed`, a CPU time from the user is a fact about the
measured system: the wait is then fitted again, so that their sum stays what was measured.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from typing import NamedTuple

from netsim.scenario.assumed_values import shorten_to_distribution
from netsim.scenario.assumptions import Assumption
from netsim.scenario.findings import Finding
from netsim.scenario.ignore_rules import drop_ignored_findings
from netsim.scenario.loader import KEYS_NAMING_INCLUDED_FILES
from netsim.scenario.overrides import Overrides
from netsim.scenario.problems import PathTuple
from netsim.scenario.replace import replace_values
from netsim.scenario.schema.distributions import Distribution
from netsim.scenario.schema.root import Scenario

FINDING_CONTRADICTS_MEASUREMENT = "contradicts-measurement"
_SERVICE_TIME_PATTERN = re.compile(r"services\..+\.work(?:$|\.(?:cpu|io_wait)\b)")


class MeasurementFit(NamedTuple):
    """The result of simulating a scenario at its measured load.

    Attributes:
        values: The CPU times and waits that reproduce the measurements, by key path.
        assumptions: The entries that replace those for the same paths.
        contradictions: The measurements that the scenario misses even then.
    """

    values: Mapping[PathTuple, Distribution] = {}
    assumptions: tuple[Assumption, ...] = ()
    contradictions: tuple[Finding, ...] = ()

    def apply_to(self, scenario: Scenario) -> Scenario:
        """Return a copy of the measured scenario, or of a variant of it, with the fit."""
        fitted = scenario.model_copy()
        for path, value in self.values.items():
            with suppress(KeyError):  # A variant can lack a service or a route.
                fitted = replace_values(fitted, {path: value})
        fitted._assumptions = self.merge_assumptions(scenario.assumptions)
        findings = drop_ignored_findings(self.contradictions, scenario.ignore_rules)
        fitted._findings = (*scenario._findings, *findings)
        fitted._measurement_fit = self
        return fitted

    def merge_assumptions(self, old: tuple[Assumption, ...]) -> tuple[Assumption, ...]:
        """Return the assumptions with those of the fit in place of any for the same value."""
        merged = {shorten_to_distribution(each.path): each for each in (*old, *self.assumptions)}
        return tuple(merged.values())


def has_measured_limits(scenario: Scenario) -> bool:
    """Return whether a workload has a measured latency or capacity to reproduce."""
    measured = (load.measured for load in scenario.load.values() if load.rate)
    return any(each and (each.p50 or each.routes or each.capacity) for each in measured)


def list_open_waits(scenario: Scenario) -> list[str]:
    """Return the services whose assumed wait is whatever the CPU times leave unexplained."""
    return [each.subject for each in scenario.assumptions if each.is_wait and not each.is_fitted]


def select_facts(written: Scenario | None, overrides: Overrides) -> Overrides:
    """Return the options that describe the measured system, as opposed to changing it.

    Without the scenario as it is `written`, these are only the options that name its files.
    """
    facts = overrides.filter_by_top_key(KEYS_NAMING_INCLUDED_FILES)
    facts = replace(facts, load=1.0, load_rps=None, service_rps={})
    if written is None or not list_open_waits(written):
        return facts
    times = {key: each for key, each in overrides.set.items() if _SERVICE_TIME_PATTERN.match(key)}
    services = tuple(f"services.{name}.work" for name in written.services)
    return facts.with_values({key: each for key, each in times.items() if key.startswith(services)})
