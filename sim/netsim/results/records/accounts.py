"""The accounts of a run: how much work has started, ended or is in progress, over time."""

from __future__ import annotations

from typing import NamedTuple

import numpy as np
import numpy.typing as npt

from netsim.core.arrays import Int64Array

#: The places whose work no request waits for, and all whose work can fail on its own.
BACKGROUND_KINDS = ("async_call", "queue")
WORK_KINDS = ("workload", *BACKGROUND_KINDS)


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


class CallHistory(NamedTuple):
    """The calls to one service that have ended, by the time bucket in which they started."""

    bucket_ps: int
    ended: npt.NDArray[np.int32]
    failed: npt.NDArray[np.int32]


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
