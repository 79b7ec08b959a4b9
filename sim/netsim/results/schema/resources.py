"""The sections about utilization: resources, nodes, failure domains and burst credit."""

from __future__ import annotations

from typing import Annotated

from netsim.core.stats.intervals import Estimate, RoundedFloat
from netsim.results.schema.base import ResultModel, require_keys


class ResourceMetrics(ResultModel):
    """The load on one resource, such as a CPU, a NIC or a worker pool."""

    kind: str
    """`cpu` (one CPU), `node_cpu` (all CPUs of a node), `nic_tx`, `nic_rx`, `switch`, `workers`,
    `threads`, `cpu_limit`, `pool` (a task's busiest connection pool) or `queue`."""
    node: str
    """The node that the resource belongs to."""
    utilization: Estimate
    """The fraction of the measured period in which the resource was busy, from 0 to 1."""
    wait_s: Annotated[dict[str, Estimate], require_keys("mean", "p99")]
    """The `mean` and `p99` of the time spent waiting for the resource."""
    drops: int
    """The number of drops in the measured period, summed over all runs."""


class NodeMetrics(ResultModel):
    """The load on one node. For bonded NICs, the busiest link is reported."""

    cpu: Estimate
    """The utilization of all CPUs together, from 0 to 1."""
    nic_tx: Estimate
    """The outgoing traffic as a fraction of the line rate."""
    nic_rx: Estimate
    """The incoming traffic as a fraction of the line rate."""
    tasks: int
    """The number of tasks and standalone containers at the start."""
    up_share: RoundedFloat = 1.0
    """The share of the measured period in which it was neither down nor frozen. It has no load in
    the rest, which every mean over nodes leaves out."""
    conntrack_peak: int
    """The largest number of conntrack entries in any run."""


class Bottleneck(ResultModel):
    """The most utilized of the resources that can limit the load."""

    resource: str | None
    """The name of the resource. Null if all resources were idle."""
    tied: tuple[str, ...] = ()
    """If the busiest resource differs from run to run, that of each run, without repeats."""
    utilization: Estimate
    """The utilization of each run's busiest resource, from 0 to 1, averaged over the runs."""
    headroom: Estimate
    """The additional load that would saturate it, as a fraction of the current load."""
    period_s: RoundedFloat | None = None
    """If the workloads start late or end early: the time with traffic that these figures cover."""
    line: int = 0
    """The line of the scenario that sets the resource's size, or 0 if there is none."""
    column: int = 0
    """The column in that line, or 0."""


class FailureDomainMetrics(ResultModel):
    """The load on a rack, site or hypervisor, whose nodes share links and fail together."""

    kind: str
    """The node label that defines the rack or site, or `hypervisor`."""
    name: str
    """The name of the rack, site or hypervisor."""
    nodes: list[str]
    """The nodes in it."""
    tasks: int
    """The number of tasks on those nodes."""
    cpu: Estimate
    """The utilization of all their CPUs together while they were up, from 0 to 1."""
    link: str | None
    """The busiest link that the nodes share. Null if they share none."""
    link_utilization: Estimate | None
    """The utilization of the busiest of them in each run, from 0 to 1, averaged over the runs."""


class NodeGroupMetrics(ResultModel):
    """The load on the nodes of one group that are in the same zone."""

    group: str
    """The name of the node group."""
    label: str | None
    """The node label that defines the zones: the first that services are spread over, or else that
    of the sites or racks. Null if the group's nodes have no such label."""
    zone: str | None
    """The value of that label."""
    nodes: list[str]
    """The nodes."""
    tasks: int
    """The number of tasks on those nodes at the start."""
    cpu: RoundedFloat
    """The mean of their CPU utilizations while they were up, from 0 to 1."""
    up_share: RoundedFloat = 1.0
    """The mean of their `up_share`. With 0, they have no utilization."""


class BurstCreditMetrics(ResultModel):
    """The network burst credit of a cloud instance's NIC, in one direction."""

    resource: str
    """The name of the NIC's resource."""
    node: str
    """The node that the NIC belongs to."""
    credit_bytes: int
    """The credit when it is full."""
    baseline_bps: float
    """The rate that is available without credit."""
    remaining_bytes: Estimate
    """The credit left at the end of a run."""
    exhausted_runs: int
    """The number of runs in which the credit ran out."""
    exhausted_at_s: Estimate
    """The time at which the credit ran out, in those runs."""
    lasts_s: Estimate
    """How long a full credit lasts at this load. Null if it ran out or was not used."""
    baseline_ratio: Estimate
    """The traffic divided by the baseline rate. Above 1, the load cannot be sustained."""

    @property
    def runs_out(self) -> bool:
        """Whether the credit ran out in a run, or will at this load."""
        return bool(self.exhausted_runs or self.lasts_s.value)
