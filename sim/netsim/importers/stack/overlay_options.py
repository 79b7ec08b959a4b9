"""The `driver_opts` of an overlay network that a scenario has its own keys for.

The MTU option is the MTU between nodes, and the key `mtu` is that inside the containers. Docker
subtracts the tunnel headers (`maxMTU` in drivers/overlay/encryption.go).
"""

from __future__ import annotations

from netsim.scenario.yaml_tree import YamlNode

MTU_OPTION = "com.docker.network.driver.mtu"
VNI_OPTION = "com.docker.network.driver.overlay.vxlanid_list"
DSR_OPTION = "dsr"
_VXLAN_BYTES = 50
_ESP_BYTES = 26
_ESP_ALIGNMENT_BYTES = 4


def is_encrypted(network: YamlNode | None) -> bool:
    """Return whether the options of a network turn IPsec on, which any value does."""
    return network is not None and network.find(("driver_opts", "encrypted")) is not None


def to_container_mtu_bytes(network: YamlNode | None, option_bytes: int) -> int:
    """Return the MTU that a network's containers get with a value of the MTU option."""
    mtu_bytes = option_bytes - _count_header_bytes(network)
    if is_encrypted(network):
        mtu_bytes -= mtu_bytes % _ESP_ALIGNMENT_BYTES
    return mtu_bytes


def to_mtu_option_bytes(network: YamlNode | None, container_bytes: int) -> int:
    """Return the value of the MTU option that gives a network's containers an MTU."""
    return container_bytes + _count_header_bytes(network)


def _count_header_bytes(network: YamlNode | None) -> int:
    return _VXLAN_BYTES + _ESP_BYTES if is_encrypted(network) else _VXLAN_BYTES
