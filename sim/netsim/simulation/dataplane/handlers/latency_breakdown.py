"""The time of a request, taken apart without gaps: every picosecond has one name; and what its threads spend on messages."""

from netsim.core.jit.compiled import always_inline
from netsim.results.records.latency_components import COMPONENT_COUNT, LatencyComponent
from netsim.simulation.dataplane.handlers.skb import stage_cost


def fill(run, attempt_id, part):
    """Everything not yet accounted for went into ``part``."""
    attempt = run.attempts[attempt_id]
    now = run.now
    if now > attempt.accounted:
        run.attempt_parts[attempt_id][part] += now - attempt.accounted
        attempt.accounted = now


def take(run, attempt_id, split, rest):
    """The time up to now is what ``split`` has; what is left is ``rest``."""
    add_parts(run, run.attempts[attempt_id], run.attempt_parts[attempt_id], split, rest)


@always_inline
def add_parts(run, whose, parts, split, rest):
    """The same of an attempt or a request, by its row and its ``parts``."""
    total = 0
    for part in range(COMPONENT_COUNT):
        ps = split[part]
        parts[part] += ps
        total += ps
    parts[rest] += run.now - whose.accounted - total
    whose.accounted = run.now


def worked(run, attempt_id):
    """A thread's work is done: its stages are in the split already, the rest was waiting for a core."""
    attempt, now = run.attempts[attempt_id], run.now
    run.attempt_parts[attempt_id][LatencyComponent.QUEUE_CPU] += (
        now - attempt.accounted - attempt.pending
    )
    attempt.pending = 0
    attempt.accounted = now


def add_cost(run, attempt_id, part, ps):
    """A thread will spend this on the attempt."""
    run.attempt_parts[attempt_id][part] += ps
    run.attempts[attempt_id].pending += ps
    return ps


def stages_cost(run, attempt_id, route, first, count, size):
    """Thread time of so many stages at one end of a route for a single skb, owed to the attempt."""
    packets, total = max(1, -(-size // route.mss)), 0
    for stage_id in range(first, first + count):
        total += add_cost(
            run, attempt_id, run.stages[stage_id].part, stage_cost(run, stage_id, size, packets)
        )
    return total


def message_cost(run, attempt_id, route_id, size, sending):
    """Thread time of a whole message, owed to the attempt: one pass for each skb."""
    route = run.routes[route_id]
    first = route.first_send if sending else route.first_recv
    count = route.sends if sending else route.recvs
    unit, mss = run.unit_bytes, route.mss
    whole, rest = size // unit, size % unit
    total = 0
    for stage_id in range(first, first + count):
        ps = 0
        if whole:
            ps += stage_cost(run, stage_id, unit, max(1, -(-unit // mss))) * whole
        if rest or not whole:
            ps += stage_cost(run, stage_id, rest, max(1, -(-rest // mss)))
        stage = run.stages[stage_id]
        total += add_cost(run, attempt_id, stage.part, ps + stage.quiet)
    return total
