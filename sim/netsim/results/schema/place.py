"""Where work is counted: a workload, a call, a queue or a service."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated

from pydantic import Field

from netsim.scenario.call_graph import Call


@dataclass(frozen=True, order=True)
class Place:
    """Where work is counted.

    Attributes:
        kind: `workload` for requests, `session` for attempts to open a session, `call` and
            `async_call` for calls with and without `wait`, `optional_call` for the latter if they
            may fail, `queue` for jobs from their publication until a consumer has processed them,
            or `service` for the work of its workers.
        name: The workload, queue, service or container. For a call, its `callee_label`.
        caller: The service or container that makes a call.
    """

    kind: Annotated[str, Field(description="The kind of work, such as `workload` or `queue`.")]
    name: Annotated[str, Field(description="The workload, the queue, or what is called.")]
    caller: Annotated[str, Field(description="The service or container that makes a call.")] = ""

    @classmethod
    def of_call(cls, call: Call) -> Place:
        """Return the place of a call that a service or container makes."""
        if call.spec.wait:
            kind = "call"
        elif call.spec.optional:
            kind = "optional_call"
        else:
            kind = "async_call"
        return cls(kind, call.callee_label, call.source)

    @property
    def path(self) -> str:
        """How the names of its checks begin, such as `users` or `queues.mail`."""
        if self.caller:
            return f"calls.{self.caller}.{self.name}"
        return self.name if self.kind == "workload" else f"{self.kind}s.{self.name}"
