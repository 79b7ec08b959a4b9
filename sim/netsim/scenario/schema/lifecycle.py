"""How a task starts, is checked, stops and is replaced."""

from typing import Annotated, Any

from netsim.core.time_units import PS_PER_S
from netsim.core.units import format_exact_duration, parse_duration
from netsim.scenario.health_commands import health_command_sends_request
from netsim.scenario.schema.distributions import RandomDuration
from netsim.scenario.schema.effects import Effect, declare_key
from netsim.scenario.schema.types import (
    DURATION_PATTERN,
    DurationPs,
    NonEmptyText,
    PositiveDurationPs,
    SchemaModel,
    SizeBytes,
    StrictBoolean,
    ValidatedName,
    ValueParser,
    ZeroToOneFraction,
    build_any_of_json_schema,
    build_string_json_schema,
    choice,
    make_integer_range_parser,
)

NonNegativeCount = Annotated[int, make_integer_range_parser(0, 1_000_000)]


class RestartPolicy(SchemaModel):
    """Whether and when the swarm replaces a task that exits, is drained or loses its node."""

    condition: Annotated[str, choice("any", "on-failure", "none")] = declare_key(
        Effect.STEADY, default="any", description="Which exits cause a task to be replaced."
    )
    delay: DurationPs = declare_key(
        Effect.STEADY, default=5 * PS_PER_S, description="Delay before the replacement starts."
    )
    max_attempts: NonNegativeCount = declare_key(
        Effect.STEADY,
        default=0,
        description="Maximum number of restarts of each replica, including moves to another "
        "node. An update resets the count. 0 means no limit.",
    )
    window: DurationPs = declare_key(
        Effect.STEADY,
        default=0,
        description="Only restarts this long before a task's exit count toward `max_attempts`. "
        "For a drain or a lost node, the window ends at the task's start. 0 means forever.",
    )


class UpdateConfig(SchemaModel):
    """The pace and failure handling of a rolling update or a rollback."""

    parallelism: NonNegativeCount = declare_key(
        Effect.STEADY, default=1, description="Number of tasks to update at a time. 0 means all."
    )
    delay: DurationPs = declare_key(Effect.STEADY, default=0, description="Delay between batches.")
    failure_action: Annotated[str, choice("pause", "continue", "rollback")] = declare_key(
        Effect.STEADY, default="pause", description="What to do if the update fails."
    )
    monitor: DurationPs = declare_key(
        Effect.STEADY,
        default=5 * PS_PER_S,
        description="Time for which each new task is monitored for failure.",
    )
    max_failure_ratio: ZeroToOneFraction = declare_key(
        Effect.STEADY,
        default=0.0,
        description="Fraction of the tasks that may fail before the update fails.",
    )
    order: Annotated[str, choice("stop-first", "start-first")] = declare_key(
        Effect.STEADY,
        default="stop-first",
        description="Whether the old task stops or the new task starts first.",
    )


class Healthcheck(SchemaModel):
    """A container health check, as in a Compose file. Each check costs its node an exec."""

    test: NonEmptyText | tuple[NonEmptyText, ...] | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Command to run. It is not executed, but sets the default of `calls_service`.",
    )
    calls_service: StrictBoolean | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Whether a check is a request that waits for one of the task's workers. "
        "Default: true, unless `test` is a local command such as `pgrep` or `test -f`.",
    )
    needs: tuple[ValidatedName, ...] = declare_key(
        Effect.STEADY,
        default=(),
        description="Other services, replica sets or external services that the check asks. It "
        "fails while the task cannot reach one of them, or gets no answer within `timeout`.",
    )
    cpu: DurationPs | None = declare_key(
        Effect.STEADY,
        default=None,
        description="CPU time of a check in the task, in addition to the exec. Default for a "
        "request: 1 ms, or the mean of `work.cpu` if that is lower.",
    )
    interval: PositiveDurationPs = declare_key(
        Effect.STEADY,
        default=30 * PS_PER_S,
        description="Time from the end of one check to the next.",
    )
    timeout: PositiveDurationPs = declare_key(
        Effect.STEADY,
        default=30 * PS_PER_S,
        description="Time after which a check fails.",
    )
    retries: Annotated[int, make_integer_range_parser(1, 1000)] = declare_key(
        Effect.STEADY,
        default=3,
        description="Number of consecutive failures after which the container is unhealthy.",
    )
    start_period: DurationPs = declare_key(
        Effect.STEADY,
        default=0,
        description="Time after startup during which failures do not count.",
    )
    start_interval: PositiveDurationPs = declare_key(
        Effect.STEADY,
        default=5 * PS_PER_S,
        description="Time between checks during the start period.",
    )
    disable: StrictBoolean = declare_key(
        Effect.STEADY, default=False, description="Turn the health check off."
    )

    @property
    def is_request(self) -> bool:
        """Whether a check needs a reply from the service."""
        if self.calls_service is not None:
            return self.calls_service
        return not self.test or health_command_sends_request(self.test)


#: A graceful shutdown takes at least this long, which lets the last responses reach their clients.
MIN_DRAIN_TIME_PS = PS_PER_S
#: For a program that waits for its last request until it is killed.
UNLIMITED_DRAIN_TIMEOUT = "24h"


def _parse_shutdown_time(value: Any) -> int | None:
    return None if value == "never" else parse_duration(value)


ShutdownTimePs = Annotated[
    int,
    ValueParser(
        _parse_shutdown_time,
        build_any_of_json_schema(
            {"enum": ["never", "drain"]}, build_string_json_schema(DURATION_PATTERN)
        ),
    ),
]


class Image(SchemaModel):
    """A container image, and how long its process takes to start and to exit."""

    name: NonEmptyText = declare_key(
        Effect.STEADY, default="image", description="Image name and tag."
    )
    size: SizeBytes = declare_key(
        Effect.STEADY,
        default=0,
        description="Amount of data to pull on a node that does not have the image.",
    )
    startup_time: DurationPs = declare_key(
        Effect.STEADY,
        default=0,
        description="Time from container start until the process can serve requests. It takes "
        "longer if the process does not get its `startup_cpu` within this time.",
    )
    startup_cpu: DurationPs = declare_key(
        Effect.STEADY,
        default=0,
        description="CPU time that the process needs before it can serve requests. It uses one "
        "thread, which is subject to the task's CPU limit and competes with the rest of the node.",
    )
    listens_after: ZeroToOneFraction = declare_key(
        Effect.STEADY,
        default=1.0,
        description="Share of the startup after which the port accepts connections. Requests "
        "that arrive between then and the end of the startup wait instead of being refused.",
    )
    needs: tuple[ValidatedName, ...] = declare_key(
        Effect.STEADY,
        default=(),
        description="Services, replica sets or external services without which the process cannot "
        "start, such as the database of a migration.",
    )
    if_unavailable: Annotated[str, choice("exit", "wait")] = declare_key(
        Effect.STEADY,
        default="exit",
        description="What the process does if it cannot reach one of its `needs`. With `exit`, it "
        "fails just before it would open its port. With `wait`, it tries again every second, and "
        "begins its startup once it has reached them all.",
    )
    max_wait: PositiveDurationPs | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Time after which a process that waits for its `needs` exits with an error. "
        "Default: no limit.",
    )
    fails_after: PositiveDurationPs | None = declare_key(
        Effect.TIMED,
        default=None,
        description="Time from container start until the process exits with an error, without "
        "ever serving a request. Use it in an `update` to simulate a broken release. For one "
        "that serves and then exits, use `job_duration`.",
    )
    shutdown_time: ShutdownTimePs | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Time from the stop signal until the process exits. Meanwhile it refuses new "
        "connections, closes idle ones, and closes the others after their response. `0s` cuts off "
        "all requests. With `never`, the default, the process ignores the signal, as PID 1 does "
        "without a handler, and is killed after `stop_grace_period`. With `drain`, it exits after "
        "the last byte of its last request.",
    )
    stop_exit_code: Annotated[int, make_integer_range_parser(0, 255)] = declare_key(
        Effect.STEADY,
        default=0,
        description="Exit code of a process that exits on the stop signal, such as 143 for Java. "
        "With 0, an unhealthy task counts as complete, so `restart_policy.condition: on-failure` "
        "does not replace it. A process that has to be killed always counts as failed.",
    )
    drain_timeout: DurationPs = declare_key(
        Effect.STEADY,
        default=0,
        description="If requests or jobs are still in progress after a positive `shutdown_time`, "
        "the process waits for them until this long after the stop signal, and then cuts them off.",
    )
    keeps_connections: Annotated[str, choice("none", "idle", "busy", "all")] = declare_key(
        Effect.STEADY,
        default="none",
        description="Connections that stay open after the stop signal: those that are `idle` at "
        "that moment, those that are `busy` with a request, or `all`. The process then also waits "
        "for its clients to close them, until it is killed.",
    )
    drops_queued_requests: StrictBoolean = declare_key(
        Effect.STEADY,
        default=False,
        description="Whether the stop signal resets the requests that wait for a worker, as in a "
        "server whose workers take connections straight from the accept queue.",
    )
    job_duration: RandomDuration | None = declare_key(
        Effect.TIMED,
        default=None,
        description="Time from container start until the process exits successfully. With "
        "`work.background_threads`, it is the CPU time that each thread needs, so the job takes "
        "longer on a busy node. Default: the process never exits.",
    )

    short_form_json_schema = {"type": "string"}

    @property
    def startup_key(self) -> str:
        """The key that sets the length of the startup on an idle node."""
        return "startup_cpu" if self.startup_cpu > self.startup_time else "startup_time"

    @classmethod
    def expand_short_form(cls, value: Any) -> Any:
        """Expand a string to `{name: NAME}`, and `shutdown_time: drain` to its two keys."""
        if isinstance(value, dict) and value.get("shutdown_time") == "drain":
            time = format_exact_duration(MIN_DRAIN_TIME_PS)
            return {"drain_timeout": UNLIMITED_DRAIN_TIMEOUT, **value, "shutdown_time": time}
        return {"name": value} if isinstance(value, str) else value
