"""Finds and explains the tasks that became unhealthy because their checks timed out under load."""

from __future__ import annotations

from collections.abc import Sequence

from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.results.records.run_record import RunRecord
from netsim.scenario.schema.services import ServiceSpec


def list_unhealthy_services(records: Sequence[RunRecord]) -> list[str]:
    """Return the services in which a task became unhealthy because its health checks timed out."""
    endpoints = (item for record in records for item in record.endpoints.items())
    return sorted({name for name, each in endpoints if each.sum_over_tasks("unhealthy_count")})


def explain_health_check_timeouts(service: str, spec: ServiceSpec) -> Cause:
    """Build a `Cause` that reports that a service's health checks time out under load.

    The service must have a health check. The message states its timeout and retries.
    """
    check = spec.healthcheck
    assert check is not None
    text = message(
        "cause.health_check",
        service=service,
        timeout_s=check.timeout / PS_PER_S,
        retries=check.retries,
        is_request=check.is_request,
    )
    return Cause(code=CauseCode.HEALTH_CHECK, where=service, message=text)


def is_health_check_cause(cause: Cause | None) -> bool:
    """Return whether the cause is that health checks timed out under load."""
    return cause is not None and cause.code == "health_check"
