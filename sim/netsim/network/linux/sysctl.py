"""What nodes' kernels are set to, from ``data/sysctls.yaml``, and the time-outs of ``data/conntrack.yaml``."""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import cache
from typing import Any

from netsim.core.data_files import extract_values, load_data_table

#: Name -> the smallest and the largest value that a profile may give.
RANGES: dict[str, tuple[float, float]] = {
    "version": (3, 99),
    "nf_conntrack_max": (1, 1 << 31),
    "nf_conntrack_buckets": (1, 1 << 31),
    "ip_local_port_first": (1, 65_535),
    "ip_local_port_last": (1, 65_535),
    "insert_race": (0, 1),
    "conn_reuse_mode": (0, 3),
    "expire_nodest_conn": (0, 1),
    "expire_quiescent_template": (0, 1),
    "drop_entry": (0, 3),
    "tcp_limit_output_bytes": (1, 1 << 31),
    "netdev_max_backlog": (1, 1 << 31),
    "rmem_default": (0, 1 << 31),
}
#: The mode of drop_entry that always drops; 1 and 2 do when the node is short of memory, which no node here is.
DROP_ALWAYS = 3


#: A version as profiles may have it.
WRITTEN = re.compile(r"\d{1,4}(\.\d{1,4}){0,2}")
#: Stable releases in which tunnels tell of too large packets rightly, by their series; the mainline does from 6.5 on.
RIGHT_CHECKSUM = {(5, 10): 191, (5, 15): 127, (6, 1): 46, (6, 4): 11}


class Version(float):
    """A kernel's version as it was written: 5.10 is newer than 5.9, and not 5.1; without a third number it is the first release."""

    def __new__(cls, text: object) -> Version:
        made = super().__new__(cls, ".".join(str(text).split(".")[:2]))
        made.text = str(text)
        return made

    text: str

    def __str__(self) -> str:
        return self.text


@cache
def _rows() -> Mapping[str, Mapping[str, Any]]:
    return load_data_table("sysctls.yaml")


@cache
def settings() -> Mapping[str, float]:
    """The kernel that a profile without settings of its own has."""
    sysctls = extract_values(_rows())
    return sysctls | {"version": Version(sysctls["version"])}


def _defaults(version: Version) -> Mapping[str, float]:
    """What a kernel of this version is set to by itself."""
    older = {
        name: row["older"]["value"]
        for name, row in _rows().items()
        if "older" in row and numbers(version) < numbers(row["older"]["before"])
    }
    return {**settings(), **older, "version": version}


def in_version(kernel: Mapping[str, float], version: Version) -> dict[str, float]:
    """The same settings on a kernel of another version: those that were only its defaults are the other's."""
    old, new = _defaults(Version(kernel["version"])), _defaults(version)
    return {name: new[name] if kernel[name] == old[name] else kernel[name] for name in kernel}


@cache
def timeouts_ps() -> Mapping[str, int]:
    """``syn``, ``idle``, ``time_wait``, ``client_time_wait``, ... (ps)."""
    rows = extract_values(load_data_table("conntrack.yaml")).items()
    return {name.removesuffix("_ps"): ps for name, ps in rows if name.endswith("_ps")}


@cache
def entry_bytes() -> int:
    """Memory that one tracked connection takes."""
    return int(extract_values(load_data_table("conntrack.yaml"))["entry_bytes"])


def drops_reused_syn(version: float) -> bool:
    """Whether a kernel with conn_reuse_mode 1 drops the SYN that meets an old entry, so that the client waits 1 s.

    Until 5.8 the old entry went together with the conntrack entry that the packet belonged to (ip_vs_in); since
    f0a5e4d7a594 (5.9) the new connection is scheduled at once.
    """
    return numbers(version) < (5, 9)


def refuses_late(version: float) -> bool:
    """Whether conntrack takes a packet for invalid that comes when the receiver has acknowledged more than a window behind it. Since 6.1 it
    passes ("netfilter: conntrack: ignore overly delayed tcp packets", 6e250dcbff1d)."""
    return numbers(version) < (6, 1)


def keeps_without_destination(version: float) -> bool:
    """Whether a kernel with expire_nodest_conn keeps an entry whose destination was removed until a packet meets it, which is
    dropped. Since 5.9 all of them go one tick of the kernel's clock after the destination ("ipvs: queue delayed work to expire
    no destination connections if expire_nodest_conn=1", 04231e52d355)."""
    return numbers(version) < (5, 9)


def tunnels_tell(version: float) -> bool:
    """Whether a tunnel under a bridge tells a sender that its packets are too large for the node's card: since 5.9 ("tunnels:
    PMTU discovery support for directly bridged IP packets", 4cb47a8644cc)."""
    return numbers(version) >= (5, 9)


def tells_in_vain(version: float) -> bool:
    """Whether what such a tunnel tells has a wrong checksum where the packet is one of TCP, so that nobody hears of it ("tunnels: fix kasan splat when
    generating ipv4 pmtu error", 6a7ac3d20593, of August 2023): the packet is gone, and so is each that is sent again."""
    major, minor, release = numbers(version)
    mended = release >= RIGHT_CHECKSUM.get((major, minor), 1 << 31)
    return (5, 9) <= (major, minor) < (6, 5) and not mended


def cuts_no_tunnel(version: float) -> bool:
    """Whether ESP forgets that a large skb has a tunnel inside, so that it leaves uncut and is lost: 4.12 and 4.13 ("xfrm: Fix GSO for IPsec
    with GRE tunnel", 73b9fc49b4c0, in 4.14)."""
    return (4, 12) <= numbers(version) < (4, 14)


def evicts_closing(version: float) -> bool:
    """Whether a kernel in want of a source port takes that of a translated connection in TIME_WAIT: since 6.5 ("snat:
    evict closing tcp entries on reply tuple collision", net/netfilter/nf_nat_core.c)."""
    return numbers(version) >= (6, 5)


def numbers(version: float | str) -> tuple[int, int, int]:
    """Major number, minor number and release of a kernel."""
    return _numbers(str(version))


@cache
def _numbers(version: str) -> tuple[int, int, int]:
    major, minor, release = [*map(int, version.split(".")), 0, 0][:3]
    return major, minor, release
