"""The failed requests of one run, by cause and time."""

from __future__ import annotations

from typing import NamedTuple

from netsim.core.cause import Cause
from netsim.core.messages import Message
from netsim.results.schema.causes import SampleRequest


class FailedRequests(NamedTuple):
    """The requests of one workload that failed or stalled for the same reason.

    Attributes:
        workload: The name of the workload.
        cause: The deepest reason.
        queue: The workers or the pool for which they waited while that reason held others up.
        counts: By outage bucket: the failed requests, and then the columns of
            `WorkloadRecord.stalls_by_outage_bucket`. Empty buckets are left out.
        samples: One of the requests after each fault or operation.
        client_setting: If a caller lagged behind the swarm, the scenario key that controls that.
        is_per_connection: Whether they found a kept connection of a call dead, or replaced it.
            That happens once for each connection, whatever the load is.
        is_resolver_full: Whether the embedded DNS server had too many queries in progress.
    """

    workload: str
    cause: Cause
    queue: Message | None
    counts: dict[int, list[int]]
    samples: tuple[SampleRequest, ...]
    client_setting: str | None = None
    is_per_connection: bool = False
    is_resolver_full: bool = False
