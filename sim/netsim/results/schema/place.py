"""Where work is counted: a workload, a call, a queue or a service."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated

from pydantic import Field

from netsim.scenario.call_graph import resolve_target_to_endpoint
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import CallSpec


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
