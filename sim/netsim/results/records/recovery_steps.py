"""The timed steps in which the control plane repairs a failure."""

from __future__ import annotations

from typing import NamedTuple

from netsim.results.schema.phases import PhaseKind

BALANCER_CHECK_SETTING = "outside.load_balancer.healthcheck"
HEARTBEAT_SETTING = "swarm.dispatcher_heartbeat"


class RecoveryStep(NamedTuple):
    """A period such as an image pull, with the scenario key that controls its length, if any.

    For a wait for another service, `service` is that one.
    """

    kind: PhaseKind
    start_ps: int
    end_ps: int
    setting: str | None = None
    service: str | None = None


class Repair(NamedTuple):
    """The consecutive steps that lead to one result, such as a new task or a new primary.

    Attributes:
        steps: At least one step, in time order.
        is_blocking: Whether requests have to wait for the result. They need not for a task whose
            service has other replicas.
        callee: The service, container or replica set that is repaired. Empty for a node.
    """

    steps: tuple[RecoveryStep, ...]
    is_blocking: bool = True
    callee: str = ""
