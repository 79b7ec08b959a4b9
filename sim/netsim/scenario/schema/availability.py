"""How often the events of the failure matrix happen."""

from __future__ import annotations

from netsim.scenario.schema.effects import Effect, declare_key
from netsim.scenario.schema.types import LongDurationPs, PositiveDurationPs, SchemaModel


class FailureRate(SchemaModel):
    """How often something fails, and how long its repair takes."""

    mtbf: LongDurationPs = declare_key(
        Effect.NONE, description="Mean time from a repair to the next failure."
    )
    mttr: PositiveDurationPs = declare_key(
        Effect.NONE, description="Mean time to repair. An outage without recovery lasts this long."
    )

    expected_description = "a failure rate such as {mtbf: 365d, mttr: 1h}"

    @property
    def period_ps(self) -> int:
        """The mean time from one failure to the next."""
        return self.mtbf + self.mttr


class OperationRate(SchemaModel):
    """How often an update or a maintenance is done."""

    every: LongDurationPs = declare_key(Effect.NONE, description="Mean time from one to the next.")
    mttr: PositiveDurationPs | None = declare_key(
        Effect.NONE,
        default=None,
        description="Time until someone repairs an outage that it leaves. Default: `every`. For a "
        "drain, it is also the time that a service which cannot move waits for its node.",
    )

    expected_description = "a rate such as {every: 7d}"

    @property
    def period_ps(self) -> int:
        """The mean time from one operation to the next."""
        return self.every


class AvailabilitySpec(SchemaModel):
    """How often each kind of event happens. Events without a rate are left out."""

    node: FailureRate | None = declare_key(
        Effect.NONE, default=None, description="The crash of each node."
    )
    zone: FailureRate | None = declare_key(
        Effect.NONE,
        default=None,
        description="The loss of each site, each rack, and each value of the label `zone` or of a "
        "label that a service is spread over.",
    )
    spine: FailureRate | None = declare_key(
        Effect.NONE, default=None, description="The loss of each spine switch."
    )
    external: FailureRate | None = declare_key(
        Effect.NONE, default=None, description="An outage of each external service."
    )
    update: OperationRate | None = declare_key(
        Effect.NONE, default=None, description="The update of each service."
    )
    drain: OperationRate | None = declare_key(
        Effect.NONE, default=None, description="The drain of all nodes in turn."
    )

    @property
    def rates(self) -> dict[str, FailureRate | OperationRate]:
        """The rates that are given, by the kind of event."""
        return {kind: rate for kind, rate in self if rate}
