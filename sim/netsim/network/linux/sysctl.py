"""Kernel settings (`data/sysctls.yaml`), conntrack timeouts, and version-dependent behavior."""

from __future__ import annotations

import math
import re
from collections.abc import Mapping
from functools import cache
from typing import Any

from netsim.core.data_files import extract_data_table_values, load_data_table
from netsim.core.time_units import PS_PER_S

#: Each network namespace has its own, so a node's value applies only to the host's table.
TIME_WAIT_SYSCTL = "nf_conntrack_tcp_timeout_time_wait"
#: The smallest and largest value that a profile can give for each setting.
VALID_RANGE_BY_KERNEL_SETTING: dict[str, tuple[float, float]] = {
    "version": (3, 99),
    "nf_conntrack_max": (1, 1 << 31),
    "nf_conntrack_buckets": (1, 1 << 31),
    "ip_local_port_first": (1, 65_535),
    "ip_local_port_last": (1, 65_535),
    "insert_race": (0, 1),
    "masquerade_ports": (1, 64_512),
    "conn_reuse_mode": (0, 3),
    "expire_nodest_conn": (0, 1),
    "expire_quiescent_template": (0, 1),
    "drop_entry": (0, 3),
    "tcp_limit_output_bytes": (1, 1 << 31),
    "tcp_rmem_max": (1 << 16, 1 << 31),
    "tcp_wmem_max": (1 << 16, 1 << 31),
    "tcp_max_tw_buckets": (0, 1 << 31),
    "tcp_tw_reuse": (0, 2),
    "tcp_slow_start_after_idle": (0, 1),
    "bridge-nf-call-iptables": (0, 1),
    "tcp_syn_linear_timeouts": (0, 127),
    "tcp_keepalive_time": (1, 1 << 31),
    "nf_conntrack_tcp_be_liberal": (0, 1),
    TIME_WAIT_SYSCTL: (1, 120),
    "gc_thresh3": (1, 1 << 31),
    "netdev_max_backlog": (1, 1 << 31),
    "rmem_default": (0, 1 << 31),
}
#: The drop_entry mode that always drops. Modes 1 and 2 need memory pressure, which is not modeled.
IPVS_DROP_ENTRY_ALWAYS = 3


#: The format of a kernel version in a profile.
KERNEL_VERSION_PATTERN = re.compile(r"\d{1,4}(\.\d{1,4}){0,2}")
#: The first stable release of each series with a correct tunnel PMTU checksum (mainline: 6.5).
PMTU_CHECKSUM_FIX_RELEASE_BY_SERIES = {(5, 10): 191, (5, 15): 127, (6, 1): 46, (6, 4): 11}


class KernelVersion(float):
    """A kernel version that keeps its text, so that 5.10 is not confused with 5.1."""

    def __new__(cls, text: object) -> KernelVersion:
        """Create a version from text such as "6.1" or "6.1.46"."""
        version = super().__new__(cls, ".".join(str(text).split(".")[:2]))
        version.text = str(text)
        return version

    text: str

    def __str__(self) -> str:
        return self.text


class ConfiguredValue(float):
    """A sysctl value that a profile sets. It is kept even if it equals the kernel's default."""


def _is_default(value: float, default: float) -> bool:
    return value == default and not isinstance(value, ConfiguredValue)


@cache
def _load_sysctls() -> Mapping[str, Mapping[str, Any]]:
    return load_data_table("sysctls.yaml")


@cache
def load_default_kernel_settings() -> Mapping[str, float]:
    """Return the default kernel version and sysctl values, for host profiles that set none."""
    return _get_kernel_version_defaults(KernelVersion(_load_sysctls()["version"]["value"]))


def _get_kernel_version_defaults(version: KernelVersion) -> Mapping[str, float]:
    """Return the default settings of a kernel version."""
    older = {
        name: change["value"]
        for name, row in _load_sysctls().items()
        for change in row.get("older", ())
        if parse_kernel_version(version) < parse_kernel_version(change["before"])
    }
    return {**extract_data_table_values(_load_sysctls()), **older, "version": version}


def change_kernel_version(kernel: Mapping[str, float], version: KernelVersion) -> dict[str, float]:
    """Return a copy of the kernel settings for another kernel version.

    Settings that had the old version's default value get the new version's default.
    """
    old = _get_kernel_version_defaults(KernelVersion(kernel["version"]))
    new = _get_kernel_version_defaults(version)
    return {
        name: new[name] if _is_default(kernel[name], old[name]) else kernel[name] for name in kernel
    }


def scale_sysctls_to_memory(kernel: Mapping[str, float], memory_bytes: int) -> dict[str, float]:
    """Return a copy of the kernel settings, adjusted to a machine with `memory_bytes` of RAM.

    Linux derives the defaults of some limits, such as tcp_max_tw_buckets, from the memory size.
    These are lowered on a small machine. Settings that a profile sets are kept.
    """
    defaults = _get_kernel_version_defaults(KernelVersion(kernel["version"]))
    scaled = dict(kernel)
    for name, row in _load_sysctls().items():
        rules = [
            rule
            for rule in row.get("memory", ())
            if memory_bytes / 2**30 <= rule.get("max_gib", math.inf)
            if parse_kernel_version(kernel["version"])
            < parse_kernel_version(rule.get("before", 100))
        ]
        if rules and _is_default(kernel[name], defaults[name]):
            limit = rules[0].get("value") or memory_bytes // rules[0]["bytes_per_unit"]
            if rules[0].get("power_of_two"):
                limit = 1 << (limit - 1).bit_length()
            minimum = rules[0].get("min", VALID_RANGE_BY_KERNEL_SETTING[name][0])
            scaled[name] = max(minimum, min(kernel[name], limit))
    return scaled


def get_tcp_window_limits(kernel: Mapping[str, float]) -> tuple[int, int]:
    """Return the largest TCP send window and receive window that the sysctls allow, in bytes.

    The receive window is half of the largest receive buffer, because the rest is overhead
    (Documentation/networking/ip-sysctl.rst). The send buffer is five sixths full on average:
    its writer sleeps until a third of it is free (sk_stream_min_wspace in include/net/sock.h).
    """
    return int(kernel["tcp_wmem_max"]) * 5 // 6, int(kernel["tcp_rmem_max"]) // 2


def count_ephemeral_ports(kernel: Mapping[str, float]) -> int:
    """Return the size of the range from which a client takes its source ports."""
    return max(1, int(kernel["ip_local_port_last"] - kernel["ip_local_port_first"]) + 1)


def reuses_time_wait_ports(kernel: Mapping[str, float], *, is_loopback: bool) -> bool:
    """Return whether connect() may take over a port in TIME_WAIT (net.ipv4.tcp_tw_reuse)."""
    return kernel["tcp_tw_reuse"] == 1 or (kernel["tcp_tw_reuse"] == 2 and is_loopback)


@cache
def load_conntrack_timeouts_ps() -> Mapping[str, int]:
    """Return the conntrack and IPVS timeouts by name, such as `syn` and `time_wait`."""
    rows = extract_data_table_values(load_data_table("conntrack.yaml")).items()
    return {name.removesuffix("_ps"): ps for name, ps in rows if name.endswith("_ps")}


def get_host_time_wait_ps(kernel: Mapping[str, float]) -> int:
    """Return for how long a closed connection keeps its entry in a host's conntrack table."""
    return round(kernel[TIME_WAIT_SYSCTL] * PS_PER_S)


@cache
def load_conntrack_entry_bytes() -> int:
    """Return the memory that one conntrack entry uses."""
    return int(extract_data_table_values(load_data_table("conntrack.yaml"))["entry_bytes"])


#: The first Linux release for which `drops_syn_on_port_reuse` is false.
PORT_REUSE_FIX_RELEASE = "5.9"


def drops_syn_on_port_reuse(version: float) -> bool:
    """Return whether a kernel version's IPVS drops a SYN that reuses a recent source port.

    This applies with conn_reuse_mode 1, and the client then waits 1 s. Since Linux 5.9
    (f0a5e4d7a594), the new connection is scheduled at once.
    """
    return parse_kernel_version(version) < parse_kernel_version(PORT_REUSE_FIX_RELEASE)


def marks_late_duplicates_invalid(kernel: Mapping[str, float]) -> bool:
    """Return whether a kernel's conntrack treats very late TCP packets as invalid.

    A packet is very late if it is more than one TCP window behind. Such packets pass since Linux
    6.1 ("netfilter: conntrack: ignore overly delayed tcp packets", 6e250dcbff1d).
    """
    is_old = parse_kernel_version(kernel["version"]) < (6, 1)
    return is_old and not kernel["nf_conntrack_tcp_be_liberal"]


def keeps_orphaned_ipvs_entries(version: float) -> bool:
    """Return whether a kernel version keeps IPVS connection entries of a removed backend.

    With expire_nodest_conn, older kernels keep an entry until its next packet, which they drop.
    Since Linux 5.9 (04231e52d355), all such entries expire one jiffy after the backend is removed.
    """
    return parse_kernel_version(version) < (5, 9)


def has_tunnel_pmtu_discovery(version: float) -> bool:
    """Return whether a kernel version's bridged tunnels report oversized packets to the sender.

    Added in Linux 5.9 ("tunnels: PMTU discovery support for directly bridged IP packets",
    4cb47a8644cc).
    """
    return parse_kernel_version(version) >= (5, 9)


def has_pmtu_checksum_bug(version: float) -> bool:
    """Return whether a kernel version's tunnels send "packet too big" errors with a bad checksum.

    The sender ignores them, so the packet and every retransmission are lost. Fixed in August 2023
    ("tunnels: fix kasan splat when generating ipv4 pmtu error", 6a7ac3d20593).
    """
    major, minor, release = parse_kernel_version(version)
    is_fixed = release >= PMTU_CHECKSUM_FIX_RELEASE_BY_SERIES.get((major, minor), 1 << 31)
    return (5, 9) <= (major, minor) < (6, 5) and not is_fixed


def has_esp_gso_bug(version: float) -> bool:
    """Return whether a kernel version loses large (GSO) tunnel packets when IPsec encrypts them.

    Affects Linux 4.12 and 4.13 ("xfrm: Fix GSO for IPsec with GRE tunnel", 73b9fc49b4c0). Users
    have measured the same slowdown on 4.8 and 4.9, but not on 4.4 or 4.10 (moby#33133).
    """
    return parse_kernel_version(version)[:2] in ((4, 8), (4, 9), (4, 12), (4, 13))


def has_snat_port_race(version: float) -> bool:
    """Return whether concurrent connections tend to get the same NAT port, which drops one SYN.

    Since Linux 5.0, the search for a free port starts at a random one ("netfilter: nat: remove l4
    protocol port rovers", 6ed5943f8735). Late releases of older series have that change too.
    """
    return parse_kernel_version(version) < (5, 0)


def can_evict_closing_nat_entries(version: float) -> bool:
    """Return whether NAT can reuse the source port of a connection in TIME_WAIT.

    Added in Linux 6.5 ("snat: evict closing tcp entries on reply tuple collision").
    """
    return parse_kernel_version(version) >= (6, 5)


def parse_kernel_version(version: float | str) -> tuple[int, int, int]:
    """Return the major, minor and patch number of a kernel version."""
    return _parse_version_text(str(version))


@cache
def _parse_version_text(version: str) -> tuple[int, int, int]:
    major, minor, release = [*map(int, version.split(".")), 0, 0][:3]
    return major, minor, release
