"""Bottleneck candidates: health checks that time out under load, which gets tasks killed."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.analysis.capacity.bottlenecks.base import BottleneckCandidate, TrialMeasurements
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.results.impact.health_checks import list_unhealthy_services


def find_health_check_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield a candidate for the health check of each service that had an unhealthy task.

    The utilization is the fraction of the checks that timed out.
    """
    for name in list_unhealthy_services(trial.records):
        check = trial.scenario.services[name].healthcheck
        assert check is not None
        checks, timeouts = (
            sum(record.endpoints[name].sum_over_tasks(counter) for record in trial.records)
            for counter in ("health_checks", "timed_out_checks")
        )
        yield BottleneckCandidate(
            "health_check",
            name,
            message("bottleneck.health_check", service=name, timeout_s=check.timeout / PS_PER_S),
            {("services", name, "healthcheck", "disable"): True},
            timeouts / checks,
        )
