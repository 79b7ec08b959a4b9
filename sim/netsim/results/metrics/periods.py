"""The periods of a run in which the swarm is expected to keep up with its load."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from netsim.core.time_units import PS_PER_S
from netsim.results.impact.outcome import find_event_end_ps
from netsim.results.impact.recovery import get_swarm_recovery_time_ps
from netsim.results.records.run_record import RunRecord
from netsim.scenario.schema.root import Scenario

#: Gossip, load balancers and TCP need a few seconds to follow a change of the swarm.
MIN_NO_FAULT_PERIOD_PS = 10 * PS_PER_S


class Period(NamedTuple):
    """A time without faults and operations.

    Attributes:
        since_ps: Its start.
        until_ps: Its end.
        is_settled: False if the swarm is still recovering, so that a problem may yet end.
    """

    since_ps: int
    until_ps: int
    is_settled: bool = True


def list_no_fault_periods(scenario: Scenario, records: Sequence[RunRecord]) -> list[Period]:
    """Return the time before the first fault or operation, and the time after the last recovery.

    If the run ends too soon after that recovery, all of it stands in as an unsettled period.
    """
    end_ps = min(run.duration_ps for run in records)
    periods = []
    if scenario.undisturbed_ps > 0:
        periods.append(Period(0, min(end_ps, scenario.undisturbed_ps)))
    changes_ps = [get_swarm_recovery_time_ps(event) for run in records for event in run.failovers]
    changes_ps += [find_event_end_ps(x, len(x.failovers) - 1) for x in records if x.failovers]
    changes_ps += [fault.at + (fault.for_ or 0) for fault in scenario.faults]
    since_ps = max(0, max(changes_ps, default=end_ps))
    if since_ps + MIN_NO_FAULT_PERIOD_PS <= end_ps:
        is_settled = all(outcome.state for run in records for outcome in run.outcomes)
        periods.append(Period(since_ps, end_ps, is_settled))
    elif changes_ps:
        periods.append(Period(0, end_ps, is_settled=False))
    return periods
