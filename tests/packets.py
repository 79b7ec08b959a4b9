"""A test harness that injects single packets into hand-built paths of the compiled data plane."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from netsim.core.jit.interpreted import Interpreter
from netsim.core.jit.records import init_row
from netsim.network.build import build_model
from netsim.network.stage import PacketPath, PacketStage
from netsim.results.records.run_record import ResourceRecord
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory
from netsim.simulation.dataplane.handlers.devices import skb as skb_handlers
from netsim.simulation.dataplane.handlers.engine.opcodes import PacketKind
from netsim.simulation.dataplane.measurement.collect import collect_resource_table
from netsim.simulation.dataplane.setup.packed_routes import pack_hop, pack_route_ends
from netsim.simulation.dataplane.setup.route import PacketRoute
from netsim.simulation.dataplane.setup.route_rows import RouteTables
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.dataplane.tables.allocation import allocate_row
from netsim.simulation.dataplane.tables.hosts import ResourceCounters
from tests.helpers import load_scenario_text

#: The skb handlers, interpreted, so that Python can call those that are not entry points.
SKB_HANDLERS = Interpreter()(skb_handlers)


def add_route(tables: RouteTables, route: PacketRoute) -> int:
    hops = (tables.build_hop_fields(pack_hop(hop)) for hop in route.hops_including_sender)
    hop_ids = tuple(map(tables.add_hop_row, hops))
    return tables.add_route_row(hop_ids, tables.build_route_fields(pack_route_ends(route)))


class PacketHarness:
    """The nodes of a scenario, with hand-built packet paths through their resources."""

    def __init__(
        self,
        scenario_yaml: str,
        *paths: Sequence[PacketStage],
        mss_bytes: int = 65_535,
        profile: str = "",
    ) -> None:
        """Build the data plane.

        Args:
            scenario_yaml: The scenario. Its nodes can use the profile packets.yaml.
            *paths: The stages of each path.
            mss_bytes: The maximum segment size of all paths.
            profile: YAML that packets.yaml adds to the zero-cost profile.
        """
        with TemporaryDirectory() as folder:
            (Path(folder) / "packets.yaml").write_text(f"name: packets\nbase: zero\n{profile}\n")
            scenario = load_scenario_text(scenario_yaml, Path(folder))
            topology = Topology(scenario, build_model(scenario), 1, 0)
        self.memory = DataPlaneMemory(topology)
        self.route_ids = [
            add_route(
                self.memory.builder.route_tables, PacketRoute(PacketPath(tuple(stages), mss_bytes))
            )
            for stages in paths
        ]
        self.memory.copy_builder_changes_to_tables()
        self.sent = 0
        # The packets are resets of a closed connection, which their receiver ignores.
        run = self.memory.run
        self.conn_id = allocate_row(run, run.connections)
        init_row(run.connections[self.conn_id], is_closed=1, reference_count=1)

    def send(self, at_ps: int, size_bytes: int, flow_hash: int = 0, path_index: int = 0) -> None:
        """Schedule a packet's arrival at the first hop of a path."""
        run = self.memory.run
        route = self.route_ids[path_index]
        self.sent += 1
        skb_id = SKB_HANDLERS.create_skb(
            run,
            route,
            self.sent,
            flow_hash,
            PacketKind.RESET,
            self.conn_id,
            payload_bytes=size_bytes,
        )
        self.memory.run.skbs[skb_id].last_packet_arrival_ps = at_ps
        SKB_HANDLERS.forward_skb(run, skb_id, at_ps)
        if run.is_short_of_space:  # The engine does this between its steps.
            self.memory._resize_tables()

    def run(self, until_ps: int) -> None:
        """Process all events before the given time."""
        self.memory.advance(until_ps, lambda now_ps: False)

    def count_drops(self) -> int:
        """Return the number of packets that links and receive rings have dropped."""
        return int(self.memory.view_table("resources", ResourceCounters)["total_drop_count"].sum())

    def collect_resources(self) -> Mapping[str, ResourceRecord]:
        """Return the counters of all resources so far, by name."""
        return collect_resource_table(self.memory)

    def get_link(self, name: str) -> Any:
        """Return the data plane's row for a NIC or switch port."""
        return self.memory.run.links[self.memory.builder.link_ids[name]]


def is_only_for_messages(stage) -> bool:
    """Return whether a stage is TCP's input or a conntrack lookup that bulk flows do not pay."""
    has_other_costs = stage.fixed_ps or stage.per_packet_ps
    return stage.stage in ("tcp.input", "conntrack.hit") and not has_other_costs
