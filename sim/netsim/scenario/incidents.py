"""Reads the faults and operations that `--event` writes as `VERB=TARGET[,KEY=VALUE...]`.

Only the commas and equals signs are this module's. The scenario's own parser reads the rest.
"""

from __future__ import annotations

import math
import re
from collections.abc import Sequence
from dataclasses import replace

from netsim.core.time_units import PS_PER_S
from netsim.scenario.loader import EventListKey, add_event, override_input
from netsim.scenario.problems import Problem, ScenarioError
from netsim.scenario.schema.events import OperationSpec
from netsim.scenario.schema.fault_spec import FaultSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.time_scales import estimate_response_ps, estimate_transfer_ps
from netsim.scenario.validation.collector import DriverCheckerFactory
from netsim.scenario.writing import format_exact_seconds, format_flow_yaml
from netsim.scenario.yaml_tree import parse_yaml

INCIDENT_VERBS = (*FaultSpec.verbs, *OperationSpec.verbs)
#: The time before an incident shows the usual service.
DEFAULT_START_S = 5
#: About 95% of exponential durations end within this many standard deviations above the mean.
_SLOW_REQUEST_DEVIATIONS = 2
#: The events are validated with this duration, because the real one depends on them.
_LONGEST_RUN_PS = 86_400 * PS_PER_S


def get_verb(text: str) -> str:
    """Return the first key of an option."""
    return re.split("[=,]", text)[0].strip()


def replace_events(
    scenario: Scenario, texts: Sequence[str], driver_checks: DriverCheckerFactory
) -> Scenario:
    """Return a scenario with these events in place of those that it has in the measured time.

    The caller must give it a duration with `with_duration`.

    Raises:
        ScenarioError: An event is invalid. The exception lists every problem.
    """
    changed = with_duration(_drop_events(scenario), _LONGEST_RUN_PS)
    problems: list[Problem] = []
    start = {"at": f"{_choose_start_s(scenario, texts)}s"}
    for text in texts:
        origin = f"--event {text}"
        key: EventListKey = "faults" if get_verb(text) in FaultSpec.verbs else "operations"
        try:
            entry = start | _parse_entry(text, origin)
            changed = add_event(changed, key, entry, origin, driver_checks)
        except ScenarioError as error:
            problems += (replace(each, line=0, col=0) for each in error.problems)
    if problems:
        raise ScenarioError(problems)
    return changed


def _choose_start_s(scenario: Scenario, texts: Sequence[str]) -> int:
    """Return the default time of the events, by which the requests in progress are measured ones.

    If any event has a time of its own, the user has counted on the usual one for the others.
    """
    has_time = any(get_verb(pair) == "at" for text in texts for pair in _split_pairs(text))
    return DEFAULT_START_S + (0 if has_time else estimate_long_request_s(scenario))


def estimate_long_request_s(scenario: Scenario) -> int:
    """Return the time of the longest requests, or 0 if the usual margins of a run cover it."""
    times_ps = (
        estimate_response_ps(scenario, ("load", name), _SLOW_REQUEST_DEVIATIONS)
        + estimate_transfer_ps(scenario, name)
        for name, load in scenario.load.items()
        if load.bulk is None
    )
    longest_s = math.ceil(max(times_ps, default=0) / PS_PER_S)
    return longest_s if longest_s > DEFAULT_START_S else 0


def list_incident_events(scenario: Scenario) -> list[FaultSpec | OperationSpec]:
    """Return the events of the measured period, without the faults that always hold."""
    faults = [fault for fault in scenario.faults if not fault.is_standing]
    events: list[FaultSpec | OperationSpec] = [*faults, *scenario.operations]
    return [event for event in events if event.at >= 0]


def with_duration(scenario: Scenario, duration_ps: int) -> Scenario:
    """Return a copy whose values and input have this duration, and the same warm-up."""
    times_ps = {"duration": duration_ps, "warmup": scenario.warmup_ps}
    texts = {key: format_exact_seconds(time_ps) for key, time_ps in times_ps.items()}
    return override_input(scenario, texts).model_copy(update=times_ps)


def _drop_events(scenario: Scenario) -> Scenario:
    """Keep only the standing faults and the events of the warm-up, which describe the swarm."""
    for key in ("faults", "operations"):
        events = getattr(scenario, key)
        kept = [i for i, x in enumerate(events) if x.at < 0 or getattr(x, "is_standing", False)]
        if len(kept) < len(events):
            written = scenario.to_input_data(key)
            scenario = override_input(scenario, {key: format_flow_yaml([written[i] for i in kept])})
            scenario = scenario.model_copy(update={key: tuple(events[i] for i in kept)})
    return scenario


def _parse_entry(text: str, origin: str) -> dict[str, object]:
    """Return the entry of `faults` or `operations`. A key without a value is true."""
    problems: list[Problem] = []
    entry: dict[str, object] = {}
    for pair in _split_pairs(text):
        key, has_value, value = (each.strip() for each in pair.partition("="))
        if key in entry:
            reason = f'duplicate key "{key}"'
            problems.append(Problem(origin, 0, 0, "DUPLICATE_KEY", key, reason, "remove one"))
        if not has_value and (entry or key in ("registry_down", "switch_down")):
            entry[key] = True
        elif value.startswith("*"):  # A pattern of nodes, and no alias.
            entry[key] = value
        else:
            entry[key] = parse_yaml(value, origin, problems).to_python() if value else None
    if problems:
        raise ScenarioError(problems)
    return entry


def _split_pairs(text: str) -> list[str]:
    pairs = [""]
    depth = 0
    for character in text:
        depth += (character in "[{") - (character in "]}")
        if character == "," and not depth:
            pairs.append("")
        else:
            pairs[-1] += character
    return [each for each in pairs if each.strip()]
