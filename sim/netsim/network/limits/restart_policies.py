"""Restart policies that leave a replica down after maintenance or a failure, or never end."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.network.limits.base import Limit, limit_rule, make_limit
from netsim.network.model.entities import Model
from netsim.scenario.schema.services import ServiceSpec


def can_drains_use_up_restarts(spec: ServiceSpec) -> bool:
    """Return whether occasional drains or node failures use up a service's `max_attempts`.

    A `window` does not save a single attempt. It ends at the start of the drained task, so it
    includes the restart that created this task.
    """
    policy = spec.restart_policy
    is_limited = policy.max_attempts == 1 or (policy.max_attempts > 1 and not policy.window)
    is_permanent = spec.mode == "replicated" and spec.image.job_duration is None
    return is_limited and is_permanent and policy.condition != "none"


@limit_rule
def check_restart_attempts(model: Model) -> Iterator[Limit]:
    """Report services that stay down after more drains than `max_attempts`."""
    for name, spec in model.scenario.services.items():
        if model.services[name] and can_drains_use_up_restarts(spec):
            attempts = spec.restart_policy.max_attempts
            yield make_limit(
                "restart-attempts",
                name,
                attempts,
                None,
                ("services", name, "restart_policy", "max_attempts"),
                message("limit.restart_attempts", service=name, attempts=attempts),
                message("limit.fix_restart_attempts"),
            )


def is_unhealthy_task_abandoned(spec: ServiceSpec) -> bool:
    """Return whether an unhealthy server exits with code 0, so that `on-failure` leaves it down."""
    image = spec.image
    is_server = not spec.is_job and image.job_duration is None
    if not is_server or spec.restart_policy.condition != "on-failure":
        return False
    if spec.enabled_healthcheck is None or image.shutdown_time is None:
        return False
    return image.shutdown_time <= spec.stop_grace_period and image.stop_exit_code == 0


@limit_rule
def check_unhealthy_tasks_are_replaced(model: Model) -> Iterator[Limit]:
    """Report servers that `on-failure` does not restart after a failed health check."""
    for name, spec in model.scenario.services.items():
        if model.services[name] and is_unhealthy_task_abandoned(spec):
            yield make_limit(
                "unhealthy-not-replaced",
                name,
                len(model.services[name]),
                None,
                ("services", name, "restart_policy", "condition"),
                message("limit.unhealthy_not_replaced", service=name),
                message("limit.fix_unhealthy_not_replaced"),
            )


@limit_rule
def check_crash_loops(model: Model) -> Iterator[Limit]:
    """Report services whose current image never serves a request."""
    for name, spec in model.scenario.services.items():
        if model.services[name] and spec.image.fails_after is not None:
            yield make_limit(
                "crash-loop",
                name,
                len(model.services[name]),
                None,
                ("services", name, "image", "fails_after"),
                message(
                    "limit.crash_loop", service=name, after_s=spec.image.fails_after / PS_PER_S
                ),
                message("limit.fix_crash_loop"),
            )
