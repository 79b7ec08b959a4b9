"""How a task starts, ends and replaces its worker processes."""

from typing import Annotated

from netsim.scenario.schema.effects import Effect, declare_key
from netsim.scenario.schema.types import (
    DurationPs,
    SchemaModel,
    StrictBoolean,
    make_integer_range_parser,
)

_ProcessCount = Annotated[int, make_integer_range_parser(1, 100_000)]


class SpareWorkers(SchemaModel):
    """A pool of processes that follows the load, as with PHP-FPM's `pm = dynamic`.

    Once a second, it ends one idle process if there are more than `max`. If there are fewer than
    `min`, it starts the missing ones: one at first, and twice as many in each further second.
    """

    start: _ProcessCount = declare_key(
        Effect.STEADY, default=2, description="Number of processes of a new task."
    )
    min: _ProcessCount = declare_key(
        Effect.STEADY,
        default=1,
        description="Fewest idle processes. The pool grows by at most this many a second.",
    )
    max: _ProcessCount = declare_key(Effect.STEADY, default=3, description="Most idle processes.")

    expected_description = "the idle processes of a pool, such as {start: 2, min: 1, max: 3}"


class Recycling(SchemaModel):
    """The replacement of each process after some requests, as with gunicorn's `--max-requests`.

    The process takes no more requests, finishes those that it has, and is away until its
    successor is ready. The port stays open.
    """

    requests: Annotated[int, make_integer_range_parser(1, 10**9)] = declare_key(
        Effect.STEADY, description="Number of requests after which a process is replaced."
    )
    jitter: Annotated[int, make_integer_range_parser(0, 10**9)] = declare_key(
        Effect.STEADY,
        default=0,
        description="Each process adds a random number up to this to its `requests`.",
    )
    delay: DurationPs = declare_key(
        Effect.STEADY, default=0, description="Time from its exit until its successor starts."
    )
    preload: StrictBoolean = declare_key(
        Effect.STEADY,
        default=False,
        description="Whether the successor is forked from a parent that has loaded the "
        "application. Otherwise it needs the startup time of the image.",
    )
    exits: StrictBoolean = declare_key(
        Effect.STEADY,
        default=False,
        description="Whether the process has no parent, so that its task exits with code 0.",
    )

    expected_description = "a limit of requests such as {requests: 1000, jitter: 100}"
