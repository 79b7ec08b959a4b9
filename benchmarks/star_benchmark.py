"""The star benchmark: each host sends datagrams to its neighbor through one switch.

This is the usual benchmark of packet simulators. It exercises only packets, links and their
statistics. Each packet passes two links.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from netsim.analysis.loading import loads
from netsim.network.build import build_model
from netsim.network.stage import PacketPath, PacketStage, StageExecutionContext
from netsim.results.records.run_record import ResourceRecord
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.collect import collect_resource_table
from netsim.simulation.dataplane.handlers.skb import send_stream_packet
from netsim.simulation.dataplane.memory import DataPlaneMemory
from netsim.simulation.dataplane.setup.packet_stream import PacketStream
from netsim.simulation.dataplane.setup.route import PacketRoute
from netsim.simulation.dataplane.setup.topology import Topology

DATAGRAM_HEADER_BYTES = 42  # Ethernet 14, IPv4 20, UDP 8
LINK_LATENCY_PS = 5_000_000
SCENARIO_TEMPLATE = """netsim: 1
duration: {duration_ns}ns
warmup: 0s
fabric: {{buffer: {buffer}B}}
nodes: {{host: {{count: {hosts}, role: manager, cores: 1, nic: {{rate: 10Gbit}}}}}}
"""


@dataclass(frozen=True, slots=True)
class StarBenchmarkResult:
    """The packet counts of a benchmark run. `hops` counts transmissions over all links."""

    sent: int
    arrived: int
    lost: int
    hops: int
    resources: Mapping[str, ResourceRecord]


class StarBenchmark:
    """A benchmark in which each host sends datagrams to its neighbor through one switch.

    The constructor does all the setup, so measure only the time that `run` takes.
    """

    def __init__(
        self,
        hosts: int = 32,
        duration_ns: int = 20_000_000,
        payload_bytes: int = 1448,
        gap_ps: int = 11_584_000,
        buffer_bytes: int = 1_000_000,
    ) -> None:
        scenario = loads(
            SCENARIO_TEMPLATE.format(hosts=hosts, duration_ns=duration_ns, buffer=buffer_bytes)
        )
        self.topology = Topology(scenario, build_model(scenario), 1, 0)
        self.until_ps = duration_ns * 1000
        nodes = list(self.topology.model.nodes.values())
        self.streams = []
        for i, source in enumerate(nodes):
            target = nodes[(i + 1) % hosts]
            wire = PacketStage(
                "wire", target.name, StageExecutionContext.DELAY, None, LINK_LATENCY_PS
            )
            stages = (
                PacketStage(
                    "nic.tx",
                    source.name,
                    StageExecutionContext.LINK,
                    source.tx_resource,
                    bytes_added=DATAGRAM_HEADER_BYTES,
                ),
                wire,
                PacketStage(
                    "switch", target.name, StageExecutionContext.LINK, target.switch_port_name
                ),
                wire,
            )
            route = PacketRoute(PacketPath(stages, payload_bytes))
            self.streams.append(
                PacketStream(f"star.{i}", route, payload_bytes, gap_ps, self.until_ps)
            )

    def run(self) -> StarBenchmarkResult:
        """Simulate the benchmark, including the collection of statistics."""
        memory = DataPlaneMemory(self.topology, self.streams)
        for number in range(len(self.streams)):
            memory.call(send_stream_packet, number, 0)
        memory.advance(2 * self.until_ps, lambda now: False)
        rows = memory.view_table("packet_streams", tables.PacketStreamRow)
        sent, arrived, lost = (
            int(rows[name].sum()) for name in ("sent_count", "arrived_count", "lost_count")
        )
        return StarBenchmarkResult(
            sent,
            arrived,
            lost,
            memory.run.handled_resource_event_count,
            collect_resource_table(memory),
        )
