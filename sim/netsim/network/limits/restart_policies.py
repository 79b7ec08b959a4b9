"""Restart policies that leave a replica down after maintenance or a failure, or never end."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.network.limits.base import Limit, limit_rule, make_limit
from netsim.network.model.entities import Model
from netsim.scenario.schema.services import ServiceSpec, estimate_startup_ps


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


def estimate_start_patience_ps(spec: ServiceSpec) -> int | None:
    """Return after how long without its needs a starting replica stays down, or None for never."""
    image = spec.image
    policy = spec.restart_policy
    check = spec.readiness_check
    if image.if_unavailable == "exit":
        try_ps = estimate_startup_ps(spec)
    elif image.max_wait:
        try_ps = image.max_wait
    elif check:
        try_ps = check.start_period + check.retries * check.interval + spec.stop_grace_period
    else:
        return None
    if policy.condition == "none":
        return try_ps
    restarts_ps = policy.max_attempts * (policy.delay + try_ps)
    is_outside_window = policy.window and restarts_ps - policy.delay >= policy.window
    return try_ps + restarts_ps if policy.max_attempts and not is_outside_window else None


@limit_rule
def check_start_needs(model: Model) -> Iterator[Limit]:
    """Report services that stay down if a service that they need is away while they start."""
    for name, spec in model.scenario.services.items():
        if not (model.services[name] and spec.image.needs):
            continue
        patience_ps = estimate_start_patience_ps(spec)
        if patience_ps is not None:
            detail = message(
                "limit.start_needs",
                service=name,
                needs=spec.image.needs,
                patience_s=patience_ps / PS_PER_S,
            )
            yield make_limit(
                "start-needs-service",
                name,
                len(model.services[name]),
                None,
                ("services", name, "image", "needs"),
                detail,
                message("limit.fix_start_needs"),
            )


@limit_rule
def check_health_check_needs(model: Model) -> Iterator[Limit]:
    """Report health checks that stop all tasks of a service while another service is away."""
    for name, spec in model.scenario.services.items():
        check = spec.enabled_healthcheck
        if model.services[name] and check and check.needs:
            detail = message(
                "limit.check_needs",
                service=name,
                needs=check.needs,
                after_s=check.retries * check.interval / PS_PER_S,
            )
            yield make_limit(
                "check-needs-service",
                name,
                len(model.services[name]),
                None,
                ("services", name, "healthcheck", "needs"),
                detail,
                message("limit.fix_check_needs"),
            )


@limit_rule
def check_request_limits(model: Model) -> Iterator[Limit]:
    """Report services whose limit of requests ends the whole task, however long that takes."""
    for name, spec in model.scenario.services.items():
        recycle = spec.work.recycle
        if model.services[name] and recycle and recycle.exits:
            policy = spec.restart_policy
            detail = message(
                "limit.request_limit",
                service=name,
                requests=recycle.requests,
                condition=policy.condition,
                delay_s=policy.delay / PS_PER_S,
            )
            yield make_limit(
                "request-limit-exits",
                name,
                len(model.services[name]),
                None,
                ("services", name, "work", "recycle"),
                detail,
                message("limit.fix_request_limit"),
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
