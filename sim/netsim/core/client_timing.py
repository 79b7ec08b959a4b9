"""How long a client waits before it tries again, and when its idle connections expire.

The data plane compiles these functions, and the scenario's properties call them as Python, so a
run and an analysis of it cannot disagree.
"""

from netsim.core.time_units import NEVER_PS

#: The factor by which an exponential backoff grows with each retry of a request.
RETRY_BACKOFF_MULTIPLIER = 2.0


def compute_backoff_ps(
    first_ps: int, multiplier: float, exponent: int, jitter_factor: float, max_ps: int
) -> float:
    """Return `first_ps * multiplier ** exponent * jitter_factor`, but at most `max_ps`.

    Retries, channels and sessions all wait by this rule. It uses floats, which cannot wrap around.
    """
    wait_ps = float(first_ps)
    while exponent > 0 and multiplier > 1.0 and wait_ps < NEVER_PS:
        wait_ps *= multiplier
        exponent -= 1
    return min(wait_ps * jitter_factor, float(max_ps))


def compute_retry_wait_ps(
    backoff_ps: int,
    max_backoff_ps: int,
    failed_attempts: int,
    attempt_ps: int,
    jitter_factor: float,
    has_fixed_interval: int,
) -> float:
    """Return the time from the end of a request's failed attempt to the start of its next one.

    Args:
        backoff_ps: The wait before the first retry.
        max_backoff_ps: The longest wait.
        failed_attempts: The number of attempts so far, which is at least 1.
        attempt_ps: How long the last of them took.
        jitter_factor: Multiplies the wait.
        has_fixed_interval: Nonzero if the wait does not grow, and counts from the attempt's start.
    """
    exponent = failed_attempts - 1
    if has_fixed_interval:
        backoff_ps = max(0, backoff_ps - attempt_ps)
        exponent = 0
    return compute_backoff_ps(
        backoff_ps, RETRY_BACKOFF_MULTIPLIER, exponent, jitter_factor, max_backoff_ps
    )


def has_idle_timeout_expired(timeout_ps: int, idle_ps: int) -> bool:
    """Return whether a connection has been unused for too long. A negative timeout is none."""
    return 0 <= timeout_ps < idle_ps
