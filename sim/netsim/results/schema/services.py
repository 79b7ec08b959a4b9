"""The `services` and `queues` sections: services, jobs and message queues."""

from __future__ import annotations

from typing import Annotated

from pydantic import ConfigDict

from netsim.core.stats.intervals import Estimate, RoundedFloat
from netsim.results.schema.base import ResultModel, SampledEstimate, require_keys

#: The kinds of resources that limit a single task.
TASK_LIMIT_KINDS = ("workers", "threads", "cpu_limit")


class ServiceMetrics(ResultModel):
    """What the tasks of a service did in the measured period."""

    # Otherwise a job with a missing field would be read as an ordinary service.
    model_config = ConfigDict(extra="forbid")

    replicas: int = 0
    """The number of tasks at the start."""
    rps: Estimate = Estimate()
    """The requests per second that all tasks together began to serve."""
    cpu: Estimate = Estimate()
    """The CPUs that all tasks together used on average: 1.5 is 150% in docker stats."""
    cpu_reserved: RoundedFloat = 0.0
    """The CPUs that all tasks together reserve at the start."""
    cpu_limit: RoundedFloat | None = None
    """The sum of their CPU limits. Null without a limit."""
    error_rate: RoundedFloat | None = None
    """The fraction of the requests and calls to it that failed, as their senders saw it after any
    retries. Null if it got none. A call that is spread over several services counts for none."""
    busiest_node_cpu: RoundedFloat | None = None
    """The CPU utilization of the busiest of its initial nodes in each run, averaged over runs."""
    busiest_task: dict[str, RoundedFloat] = {}
    """The same for the `workers`, `threads` and `cpu_limit` of its busiest task, if it has them."""
    throttled: Estimate = Estimate()
    """The fraction of the 100 ms quota periods in which a task reached its CPU limit:
    nr_throttled divided by nr_periods in cpu.stat. 0 without a limit."""
    throttled_s: Estimate = Estimate()
    """The throttled time per run, summed over tasks and CPUs: throttled_usec in cpu.stat."""
    latency_s: dict[str, Estimate] = {}
    """The `mean`, `p50`, `p95` and `p99` of the time from a request's arrival at a task to its
    response, including the wait for a worker and the calls to other services."""
    connections_per_s: Estimate = Estimate()
    """The new connections per second that all tasks together accepted."""
    fallbacks_per_s: Estimate = Estimate()
    """The optional calls per second that failed, so that a request used its fallback."""
    restarts: Estimate = Estimate()
    """The number of times per run that a task exited and was restarted."""
    requests_by_task: dict[str, int] = {}
    """The requests that each task began to serve, summed over all runs."""

    @property
    def busiest_task_share(self) -> float:
        """The fraction of the requests that the busiest task began to serve."""
        counts = self.requests_by_task.values()
        return max(counts, default=0) / max(1, sum(counts))


class JobMetrics(ServiceMetrics):
    """The progress of a service that runs as a job."""

    completed: SampledEstimate
    """The number of tasks that completed since the job last started."""
    failed: SampledEstimate
    """The number of tasks that failed since the job last started."""
    finished_at_s: SampledEstimate
    """The time at which the job finished. Null in runs in which it did not."""


class AutoscalingMetrics(ServiceMetrics):
    """The decisions of a service's autoscaler."""

    replicas_mean: SampledEstimate
    """The desired number of replicas, averaged over time."""
    replicas_max: SampledEstimate
    """The highest desired number of replicas."""
    decisions: SampledEstimate
    """The number of times that the service was scaled."""


class CallMetrics(ResultModel):
    """The calls from one service to another. Retries are not counted separately."""

    caller: str
    """The service or container that makes the calls."""
    callee: str
    """The service, container or external service that it calls."""
    rps: RoundedFloat
    """The calls that started per second, averaged over the runs."""
    error_rate: RoundedFloat
    """The fraction of the finished calls of all runs that failed."""


class QueueMetrics(ResultModel):
    """A message queue during the measured period. Counts are per run."""

    depth: Annotated[dict[str, Estimate], require_keys("mean", "max", "end")]
    """The number of waiting messages: the `mean` over time, the `max`, and at the `end`."""
    wait_s: Annotated[dict[str, Estimate], require_keys("mean")]
    """The `mean` time that a message waited for a consumer."""
    oldest_s: Estimate
    """The longest that any message waited, including messages that are still waiting."""
    published: Estimate
    """The number of messages that were published."""
    acknowledged: Estimate
    """The number of messages that a consumer processed successfully."""
    failed: Estimate
    """The number of messages that a consumer failed to process."""
    rejected: Estimate
    """The number of new messages that were refused because the queue was full."""
    dropped: Estimate
    """The number of old messages that were discarded to make room."""
    lost: Estimate
    """The number of messages that were lost when the broker or a consumer exited."""
    redelivered: Estimate = Estimate()
    """The number of messages that return to the queue because their consumer exited."""
    longest_redelivery_s: Estimate = Estimate()
    """The longest time from the exit of a consumer until its messages return. It is computed from
    the queue's settings if it ends after the run."""
