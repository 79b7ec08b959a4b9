"""The interface of the virtual devices that a packet passes between a socket and a NIC."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any, ClassVar, NamedTuple

from netsim.network.devices.counters import CounterSource, Traffic, require_counter_source
from netsim.network.linux.flow_hash import HashInput
from netsim.network.path_builder import PathBuilder
from netsim.network.stage import DeviceCounterKey
from netsim.network.traffic import TrafficKind

#: Names of stages from `data/stages.yaml`, in the order in which a packet passes them.
Stages = tuple[str, ...]


class Direction(StrEnum):
    """The direction in which a packet passes a device, as seen from the container."""

    OUTBOUND = "outbound"
    INBOUND = "inbound"


@dataclass(frozen=True, kw_only=True)
class Device:
    """Base class of the virtual network devices that drivers compose.

    A subclass sets `stages`, or overrides `list_stages` if they depend on the direction. A driver's
    device describes that device on every node. The devices of a `Host` also have live counters.

    Handlers in `simulation.dataplane.handlers`: `skb.sum_stage_costs` (CPU time).

    Example:
        >>> class UserSpaceRouter(Device):
        ...     stages = ("core.wake", "proxy")

    Attributes:
        network: The Docker network that it belongs to. A driver leaves this empty for its own
            network. On a `Host`, empty means all networks.
        node: The name of its node, if it belongs to a `Host`.
        source: The simulation that it reads its counters from, if it belongs to a `Host`.
    """

    network: str = ""
    node: str = ""
    source: CounterSource | None = field(default=None, repr=False, compare=False)

    #: The stages that a packet passes in either direction.
    stages: ClassVar[Stages] = ()
    #: The bytes that its last outbound stage adds to a packet and its first inbound stage removes.
    header_bytes: ClassVar[int] = 0
    #: Whether those bytes count against the MTU.
    is_header_in_mtu: ClassVar[bool] = True
    #: Whether it notifies TCP senders when its packets would exceed the MTU of their node's NIC.
    reports_path_mtu: ClassVar[bool] = False
    #: Whether the kernel may fragment its packets.
    can_fragment: ClassVar[bool] = False
    #: Whether all its traffic between two nodes looks like one flow to NICs and switches.
    hides_flows: ClassVar[bool] = False
    #: The `TrafficKind` that firewalls see in its packets, or 0 if it does not change that.
    traffic_kind: ClassVar[int] = 0
    #: Whether only messages pay for it, because the costs fitted to bulk flows already include it.
    is_free_for_bulk: ClassVar[bool] = False

    @property
    def counter_name(self) -> str:
        """The label under which the device's packets and bytes are counted, such as "bridge".

        It is "" for a device whose traffic is not counted.
        """
        return ""

    def list_stages(self, direction: Direction, *, is_new: bool) -> Stages:
        """Return the names of the processing steps that a packet goes through in this device.

        Args:
            direction: The packet's direction.
            is_new: Whether it is a connection's first packet, which has no conntrack entry yet.
        """
        return self.stages

    def outer_size_bytes(self, inner_bytes: int) -> int:
        """Return the size of an IP packet after it has passed the device outbound."""
        return inner_bytes + self.header_bytes * self.is_header_in_mtu

    def inner_mtu_bytes(self, outer_mtu_bytes: int) -> int:
        """Return the largest IP packet that still fits an MTU after it has passed the device."""
        return outer_mtu_bytes - self.header_bytes * self.is_header_in_mtu

    def _add_stage(self, path: PathBuilder, name: str, **fields: Any) -> None:
        """Append the device's processing step `name` to a packet's path.

        `fields` are passed on to the new `PacketStage`. Subclasses override this to change the
        packet.
        """
        cost = path.get_cost_per_message(name) if self.is_free_for_bulk else None
        path.add_cpu_stage(name, cost, **fields)

    def _read_traffic(self, direction: str = "", counter_name: str = "") -> Traffic:
        return require_counter_source(self.source).read_traffic(
            self.node, counter_name or self.counter_name, self.network, direction
        )


class Tunnel(Device):
    """Base class of devices that encapsulate packets between two nodes, such as VXLAN and IPsec.

    Byte counts are the sizes of the IP packets including the tunnel's headers, without padding.

    Handlers in `simulation.dataplane.handlers`: `skb.sum_stage_costs` (CPU time),
    `nic_tx.enqueue_at_link` (header bytes).
    """

    #: The stages that wrap a packet, and those that unwrap it.
    outbound_stages: ClassVar[Stages]
    inbound_stages: ClassVar[Stages]

    def list_stages(self, direction: Direction, *, is_new: bool) -> Stages:
        """Return the encapsulation steps if outbound, or the decapsulation steps if inbound."""
        return self.outbound_stages if direction is Direction.OUTBOUND else self.inbound_stages

    @property
    def tx_packets(self) -> int:
        """The number of packets that the tunnel has encapsulated."""
        return self._read_traffic(Direction.OUTBOUND).packets

    @property
    def tx_bytes(self) -> int:
        """The total size in bytes of the packets that the tunnel has encapsulated."""
        return self._read_traffic(Direction.OUTBOUND).bytes

    @property
    def rx_packets(self) -> int:
        """The number of packets that the tunnel has decapsulated."""
        return self._read_traffic(Direction.INBOUND).packets

    @property
    def rx_bytes(self) -> int:
        """The total size in bytes of the packets that the tunnel has decapsulated."""
        return self._read_traffic(Direction.INBOUND).bytes


#: Devices in the order in which an outbound packet passes them.
Devices = Sequence[Device]


class DeviceCrossing(NamedTuple):
    """One pass of a packet through a network device, with the processing steps that it involves."""

    device: Device
    direction: Direction
    network: str
    stages: Stages

    def add_to(self, path: PathBuilder) -> None:
        """Append the device's processing steps to a packet's path.

        The device's header is added to or removed from the packet, and its traffic counter is set.
        """
        device = self.device
        is_outbound = self.direction is Direction.OUTBOUND
        outermost = len(self.stages) - 1 if is_outbound else 0
        for index, name in enumerate(self.stages):
            fields: dict[str, Any] = {}
            if index == outermost:
                added_bytes = device.header_bytes if is_outbound else -device.header_bytes
                previous_bytes = path.header_bytes
                path.header_bytes += added_bytes * device.is_header_in_mtu
                fields["bytes_added"] = added_bytes
                if device.traffic_kind:
                    path.traffic_kind = device.traffic_kind if is_outbound else TrafficKind.OTHER
                if device.hides_flows:
                    path.outer_hash_input = (
                        path.address_hash_input if is_outbound else HashInput.PORTS
                    )
                if device.counter_name:
                    outer_bytes = max(previous_bytes, path.header_bytes)
                    fields["counter"] = DeviceCounterKey(
                        device.counter_name, self.network, self.direction, outer_bytes
                    )
            device._add_stage(path, name, **fields)
            path.add_extra_stages_after(name)


DeviceCrossings = tuple[DeviceCrossing, ...]


def cross(
    devices: Devices, direction: Direction, network: str = "", *, is_new: bool = False
) -> DeviceCrossings:
    """Describe how a packet passes a sequence of network devices.

    Args:
        devices: The devices, starting at the container.
        direction: Whether the packet leaves the container (outbound) or enters it (inbound).
        network: The Docker network of the devices that do not name their own.
        is_new: Whether the packet is the first of its connection.

    Returns:
        One `DeviceCrossing` per device, in the order in which the packet passes them.
    """
    return tuple(
        DeviceCrossing(
            device,
            direction,
            device.network or network,
            device.list_stages(direction, is_new=is_new),
        )
        for device in (devices if direction is Direction.OUTBOUND else reversed(devices))
    )


def list_stage_names_of_devices(
    devices: Devices, direction: Direction, *, is_new: bool = False
) -> Stages:
    """Return the names of a packet's processing steps in a sequence of network devices.

    `is_new` says whether the packet is the first of its connection.
    """
    crossings = cross(devices, direction, is_new=is_new)
    return tuple(stage for crossing in crossings for stage in crossing.stages)
