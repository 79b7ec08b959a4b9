"""Single packets on any way through the compiled data plane, at any time."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from netsim.core.jit.interpreted import Interpreter
from netsim.network.build import build_model
from netsim.network.path.stage import PacketPath as Way
from netsim.network.path.stage import PacketStage
from netsim.results.records.run_record import ResourceRecord
from netsim.simulation.dataplane.collect import collect_resource_table
from netsim.simulation.dataplane.handlers import skb as plane
from netsim.simulation.dataplane.handlers.opcodes import PacketKind
from netsim.simulation.dataplane.memory import DataPlaneMemory
from netsim.simulation.dataplane.setup.packet_stream import PacketStream
from netsim.simulation.dataplane.setup.route import PacketRoute
from netsim.simulation.dataplane.setup.topology import Topology
from tests.helpers import scenario_from

#: What a test puts into the memory of the data plane: with the same functions, as plain Python.
PLANE = Interpreter()(plane)


class Packets:
    """The nodes of a scenario, and ways through their stations."""

    def __init__(
        self, text: str, *ways: Sequence[PacketStage], mss_bytes: int = 65_535, profile: str = ""
    ) -> None:
        """``profile``: what the nodes' profile packets.yaml has beside costs of zero."""
        with TemporaryDirectory() as folder:
            (Path(folder) / "packets.yaml").write_text(f"name: packets\nbase: zero\n{profile}\n")
            scenario = scenario_from(text, Path(folder))
            world = Topology(scenario, build_model(scenario), 1, 0)
        streams = [
            PacketStream(f"way{k}", PacketRoute(Way(tuple(way), mss_bytes)), 0, 1, 0)
            for k, way in enumerate(ways)
        ]
        self.memory = DataPlaneMemory(world, streams)
        self.memory.pool_capacities |= dict.fromkeys(
            ("skbs", "events", "queued"), 8192
        )  # tests put in thousands at once
        self.memory.sync_from_builder()
        self.sent = 0

    def send(self, at_ps: int, size_bytes: int, flow: int = 0, way: int = 0) -> None:
        """A packet reaches the first station of a way."""
        run, route = self.memory.run, self.memory.run.packet_streams[way].route_id
        self.sent += 1
        unit = PLANE.new_skb(
            run, route, size_bytes, self.sent, flow, PacketKind.STREAM, way, 0, 0, 0
        )
        self.memory.run.skbs[unit].last_packet_at_ps = at_ps
        PLANE.onward(run, unit, at_ps)

    def run(self, until_ps: int) -> None:
        """All that happens before then."""
        self.memory.advance(until_ps, lambda now_ps: False)

    def lost(self, way: int = 0) -> int:
        """Packets that found no room on a way."""
        return int(self.memory.run.packet_streams[way].lost_count)

    def records(self) -> Mapping[str, ResourceRecord]:
        """Of all stations, until now."""
        return collect_resource_table(self.memory)

    def link(self, name: str) -> Any:
        """The row of a transmitter."""
        return self.memory.run.links[self.memory.builder.link_ids[name]]
