"""The accounts of a run: how much work has started, ended or is in progress, over time."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated, NamedTuple

from pydantic import Field

from netsim.core.arrays import Int64Array
from netsim.scenario.call_graph import resolve_target_to_endpoint
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import CallSpec

#: The places whose work no request waits for, and all whose work can fail on its own.
BACKGROUND_KINDS = ("async_call", "queue")
WORK_KINDS = ("workload", *BACKGROUND_KINDS)


@dataclass(frozen=True, order=True)
class Place:
    """Where work is counted.

    Attributes:
        kind: `workload` for requests, `session` for attempts to open a session, `call` and
            `async_call` for calls with and without `wait`, `optional_call` for the latter if they
            may fail, `queue` for jobs from their publication until a consumer has processed them,
            or `service` for the work of its workers.
        name: The workload, queue, service or container. For a call, the one that is called.
        caller: The service or container that makes a call.
    """

    kind: Annotated[str, Field(description="The kind of work, such as `workload` or `queue`.")]
    name: Annotated[str, Field(description="The workload, the queue, or what is called.")]
    caller: Annotated[str, Field(description="The service or container that makes a call.")] = ""

    @classmethod
    def of_call(cls, scenario: Scenario, caller: str, call: CallSpec) -> Place:
        """Return the place of a call that a service or container makes."""
        if call.wait:
            kind = "call"
        elif call.optional:
            kind = "optional_call"
        else:
            kind = "async_call"
        return cls(kind, resolve_target_to_endpoint(scenario, call.to), caller)

    @property
    def path(self) -> str:
        """How the names of its checks begin, such as `users` or `queues.mail`."""
        if self.caller:
            return f"calls.{self.caller}.{self.name}"
        return self.name if self.kind == "workload" else f"{self.kind}s.{self.name}"


class Account(NamedTuple):
    """The running totals of one place, from the start of the measured period to its end.

    At each time, started = completed + failed + in progress. Retries are not counted separately.

    Attributes:
        times_ps: When the totals were read.
        started: The work that has started, including what the warm-up left in progress.
        completed: The work that has succeeded.
        failed: The work that has failed, or was dropped or lost.
        in_progress: The work that has not ended.
        waiting: The part of it that waits for a pooled connection, a worker or a consumer.
    """

    times_ps: Int64Array
    started: Int64Array
    completed: Int64Array
    failed: Int64Array
    in_progress: Int64Array
    waiting: Int64Array


class ConnectionUsage(NamedTuple):
    """How a workload, or the calls between two services, used their connections in one run.

    Attributes:
        callee: The service, container or host that they connect to.
        balancer: What chooses the task for a connection: `vip`, `ingress` or `dns`. Empty if there
            is no choice, or if the client chooses for each request.
        requests: The requests, including those of the warm-up.
        opened: The connections that were opened for them.
        delayed_by_reason: The connections of the measured period that retransmitted their SYN:
            `port_reused`, `conntrack_full`, `snat_exhausted`, `backlog_full` or `packet_lost`.
    """

    callee: str
    balancer: str
    requests: int
    opened: int
    delayed_by_reason: dict[str, int]
