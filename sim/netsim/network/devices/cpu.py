"""A node's CPUs, which the kernel's packet processing and the containers share."""

from __future__ import annotations

from netsim.network.devices.counters import CounterSource, require_counter_source
from netsim.network.node import SwarmNode


class Cpu:
    """The cores of one node. Virtual machines that share a core each see all its work.

    Handlers in `simulation.dataplane.handlers`: `threads.start_cpu_work`,
    `softirq.add_softirq_work`.

    Attributes:
        cores: The number of cores.
    """

    def __init__(self, node: SwarmNode, source: CounterSource | None = None) -> None:
        self.cores = node.cores
        self._node_name = node.name
        self._source = source

    @property
    def busy_s(self) -> float:
        """The CPU time that threads and softirq have used, summed over the cores."""
        return require_counter_source(self._source).read_cpu(self._node_name).busy_s

    @property
    def utilization(self) -> float:
        """The mean utilization since time 0, from 0 to 1. For an interval, compare `busy_s`."""
        cpu = require_counter_source(self._source).read_cpu(self._node_name)
        return min(1.0, cpu.busy_s / cpu.available_s) if cpu.available_s else 0.0

    @property
    def runnable_threads(self) -> int:
        """The threads that are running or waiting for a core now."""
        return require_counter_source(self._source).read_cpu(self._node_name).runnable_threads
