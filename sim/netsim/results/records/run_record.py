"""What one replication leaves behind: plain numbers, before any statistics.

All times are integer picoseconds on the scenario's clock (0 = start of measurement).
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from types import SimpleNamespace

import numpy as np
import numpy.typing as npt

from netsim.core.cause import Cause
from netsim.core.messages import Message
from netsim.results.records.latency_components import LATENCY_COMPONENTS
from netsim.results.schema.failovers import RecoveryState

#: Fate 0 is "completed"; the others are the error causes of ``result.json``.
REQUEST_OUTCOMES = (
    "completed",
    "refused",
    "reset",
    "timeout",
    "dns",
    "no_backend",
    "backlog_full",
    "conntrack_full",
    "snat_exhausted",
    "ports_exhausted",
    "mtu",
    "addresses",
    "buffer_full",
    "ring_full",
    "queue_full",
    "rejected",
)
#: Their numbers: ``Fate.TIMEOUT``.
RequestOutcome = SimpleNamespace(
    **{name.upper(): number for number, name in enumerate(REQUEST_OUTCOMES)}
)
#: What is told of each fault and operation: seconds after it.
FAILOVER_MILESTONES = (
    "exit_detected_s",
    "gossip_removed_s",
    "node_down_s",
    "leader_elected_s",
    "replaced_s",
    "recovered_s",
    "node_back_s",
    "takeover_s",
)


@dataclass(slots=True)
class RequestLog:
    """Every request of one workload that *started* in the measured period, when single requests are asked for.

    Arrays run in parallel, in order of start. ``finish_ps`` and ``fate`` are -1 while unfinished at the end of the
    run. ``parts``: the time of each request along its critical path (ps, columns as in netsim.results.records.latency_components).
    """

    start_ps: npt.NDArray[np.int64]
    finish_ps: npt.NDArray[np.int64]
    fate: npt.NDArray[np.int8]
    response_bytes: npt.NDArray[np.int64]
    attempts: npt.NDArray[np.int32]
    parts: npt.NDArray[np.int64]

    @property
    def split(self) -> list[dict[str, int]]:
        """The time of each completed request by stage name (``queue:<kind>`` for waiting); it sums to finish - start."""
        return [
            {LATENCY_COMPONENTS[k]: int(row[k]) for k in np.flatnonzero(row)} if fate == 0 else {}
            for fate, row in zip(self.fate.tolist(), self.parts, strict=True)
        ]


@dataclass(slots=True)
class WorkloadRecord:
    """The requests of one workload that *started* in the measured period, counted (netsim.simulation.dataplane.request_stats).

    By the slice of their start (rows): ``fates`` (FATES, then one column for those still in flight), ``latency``
    (of the completed: sum in s, rest of the sum in ps, maximum in ps), ``histogram`` (completed, by bucket of
    latency). ``parts``: by bucket of latency, the summed parts of the completed requests' time (ps, columns as in
    netsim.results.records.latency_components). ``ended``: by the slice of their end, completed, failed and bytes of answers. ``outage``: by
    buckets of ``outage_ps``, started and of those finally failed.
    """

    name: str
    slice_ps: int
    outage_ps: int
    fates: npt.NDArray[np.int64]
    ended: npt.NDArray[np.int64]
    latency: npt.NDArray[np.int64]
    histogram: npt.NDArray[np.int32]
    parts: npt.NDArray[np.float64]
    outage: npt.NDArray[np.int64]
    #: Completions inside the measured period (whenever they started), for throughput and goodput.
    completed_in_period: int
    goodput_bytes_in_period: int
    requests: RequestLog | None = None
    #: Of datagrams: the differences between the latencies of two that a socket's receiver was done with one after the other,
    #: summed (ps), and how many there are; both have to have started in the measured period.
    jitter_sum_ps: int = 0
    jitters: int = 0
    #: The same of each route among which its requests were spread.
    routes: dict[str, WorkloadRecord] = field(default_factory=dict)

    @property
    def log(self) -> RequestLog:
        """The single requests. Raises ``ValueError`` if they were not kept."""
        if self.requests is None:
            raise ValueError(f"the requests of {self.name} were not kept")
        return self.requests


@dataclass(slots=True)
class ResourceRecord:
    """One station over the measured period. ``arrived`` = ``served`` + ``dropped`` + ``inside`` holds
    over the whole run, warm-up included; the other fields cover the measured period only."""

    name: str
    kind: str  # cpu | nic_tx | nic_rx | switch | workers | queue
    node: str
    servers: int
    busy_ps: int = 0
    wait_sum_ps: int = 0
    waits: int = 0
    wait_histogram: dict[int, int] = field(
        default_factory=dict
    )  # netsim.results.records.histogram bucket -> count
    drops: int = 0
    arrived: int = 0
    served: int = 0
    dropped: int = 0
    inside: int = 0
    bytes_sent: int = 0  # wire bytes, links only
    #: Burst credit: what is left at the end (bytes), and when somebody had to wait for it first; None: no such thing.
    credit_left_bytes: int | None = None
    credit_out_ps: int | None = None
    #: busy picoseconds per time slice of SLICE_PS (equal slices of the measured period)
    busy_by_slice_ps: list[int] = field(default_factory=list)


@dataclass(slots=True)
class QueueRecord:
    """A queue of messages over the measured period. ``waits``: of those that came then, as a station's (ps)."""

    published: int = 0
    done: int = 0
    failed: int = 0
    rejected: int = 0
    dropped: int = 0
    lost: int = 0
    depth_mean: float = 0.0
    depth_most: int = 0
    depth_end: int = 0
    oldest_ps: int = 0


@dataclass(frozen=True, slots=True)
class RecoveryOutcome:
    """What had become of a fault or an operation as a replication ended. ``state``: ``recovered``, ``never``, ``degraded`` (all runs
    that is to run, but the swarm can do less than before), or None: it was under way. ``missed``: numbers of the failover
    clock that should have come. ``stands``: whether nothing in the scenario would change it later."""

    state: RecoveryState | None
    cause: Cause | None = None
    missed: frozenset[str] = frozenset()
    stands: bool = False


@dataclass(slots=True)
class RunRecord:
    """One replication."""

    seed: int
    replication: int
    duration_ps: int
    complete: bool  # False: interrupted before its end
    simulated_ps: int
    visits: int
    slice_ps: int
    workloads: dict[str, WorkloadRecord]
    stations: Mapping[str, ResourceRecord]
    conntrack_peak: dict[str, int] = field(default_factory=dict)
    timeline: list[dict[str, object]] = field(default_factory=list)
    #: One row per fault and operation: ``fault``, ``at_s``, then seconds after it, None where that did not happen.
    failovers: list[dict[str, str | float | None]] = field(default_factory=list)
    #: What became of each of them.
    outcomes: list[RecoveryOutcome] = field(default_factory=list)
    #: For each of them: node -> seconds after which its own view had dropped all rows of what was gone, in order of time.
    views: list[dict[str, float]] = field(default_factory=list)
    #: Queues of messages, by name.
    queues: dict[str, QueueRecord] = field(default_factory=dict)
    #: Of services that change by themselves: number -> value, None where it is not known.
    services: dict[str, dict[str, float | None]] = field(default_factory=dict)
    warnings: list[Message] = field(default_factory=list)
