"""The devices that packets pass. Each owns its stages, header bytes, limits and live counters.

A node is a `host`. It has a `cpu`, a `socket` at each end of a path, and a `nic` that connects it
to the `switch`. Between the socket and the NIC are the virtual devices that Docker's network
drivers compose: `veth`, `bridge`, `nat`, `ipvs`, `vxlan`, `ipsec`, `subinterface` and `proxy`.
A `vpn` between the nodes comes after all of them.

Read `base` first: it defines the interface of a virtual device. `counters` defines how devices read
a running simulation. Devices take part only in the setup: the event loop sees the resulting tables.
The docstring of each device class names the functions that handle its packets there.
"""

from netsim.network.devices.base import Device, Direction, Tunnel
from netsim.network.devices.bridge import Bridge
from netsim.network.devices.cpu import Cpu
from netsim.network.devices.host import Host
from netsim.network.devices.ipsec import IpsecTunnel
from netsim.network.devices.ipvs import Ipvs
from netsim.network.devices.nat import Nat
from netsim.network.devices.nic import Nic
from netsim.network.devices.switch import Switch
from netsim.network.devices.veth import Veth
from netsim.network.devices.vpn import VpnTunnel
from netsim.network.devices.vxlan import VxlanTunnel

__all__ = [
    "Bridge",
    "Cpu",
    "Device",
    "Direction",
    "Host",
    "IpsecTunnel",
    "Ipvs",
    "Nat",
    "Nic",
    "Switch",
    "Tunnel",
    "Veth",
    "VpnTunnel",
    "VxlanTunnel",
]
