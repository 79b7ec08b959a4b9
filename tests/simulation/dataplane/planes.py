"""Helpers that set up a data plane for a test and read its results."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from pathlib import Path

from netsim.network.build import build_model
from netsim.results.records.run_record import REQUEST_OUTCOMES, RequestLog, RunRecord
from netsim.scenario.time_scales import MIN_RESPONSE_DEADLINE_PS
from netsim.simulation.dataplane.commands import DataPlaneCommand
from netsim.simulation.dataplane.engine import REQUEST_DRAIN_STEP_PS, DataPlane
from netsim.simulation.dataplane.setup.topology import Topology
from tests.helpers import load_scenario_text


def build_plane(
    text: str, folder: Path, commands: Sequence[DataPlaneCommand] = (), *, replication: int = 0
) -> DataPlane:
    """Create a data plane that logs every request, and apply commands to it.

    Args:
        text: The scenario's YAML.
        folder: A directory for the scenario file and the test profiles.
        commands: Commands to apply before the clock starts.
        replication: The number of the run, which selects the random streams of seed 1.
    """
    scenario = load_scenario_text(text, folder)
    plane = DataPlane(Topology(scenario, build_model(scenario), 1, replication, keep_requests=True))
    plane.apply(commands)
    return plane


def run_to_completion(plane: DataPlane) -> RunRecord:
    """Drive a data plane without SimPy until the requests of the measured period have finished."""
    end_ps = plane.topology.scenario.duration
    for until_ps in range(end_ps, end_ps + MIN_RESPONSE_DEADLINE_PS + 1, REQUEST_DRAIN_STEP_PS):
        plane.advance(until_ps)
        if plane.stopped or not plane.count_open_requests():
            break
    return plane.collect_run_statistics(complete=not plane.stopped)


def list_outcomes(log: RequestLog) -> list[str]:
    """Return the name of each request's outcome, or "open" if the request has not finished."""
    return ["open" if outcome < 0 else REQUEST_OUTCOMES[outcome] for outcome in log.outcome]


def count_outcomes(log: RequestLog) -> Counter[str]:
    """Return the number of requests with each outcome."""
    return Counter(list_outcomes(log))
