#!/bin/sh
# dpkt 1.9.8 (PyPI) reads packet captures.
#
# Expected: Each interface in a pcapng file declares its own timestamp resolution (the if_tsresol
#   option), and each packet is read with the resolution of its interface. scapy 2.6.1 does this.
# Actual: dpkt applies the first interface's resolution to all packets. Two packets one microsecond
#   apart, one captured in microseconds on the host's NIC and one in nanoseconds on the overlay
#   bridge, appear 56,910 years apart. With the interfaces swapped, the second packet is dated
#   January 1970. No error is raised, and the returned packets do not identify their interface.
# Impact: Timestamps are wrong when you trace a packet through VXLAN using captures from both sides
#   merged into one file.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
python3 -m pip install --quiet --no-compile --no-deps --target "$dir" dpkt==1.9.8 scapy==2.6.1
PYTHONPATH=$dir HOME=$dir python3 -B - <<'PY'
import io
import logging
from struct import pack

import dpkt

logging.getLogger("scapy").setLevel(logging.ERROR)
from scapy.utils import PcapNgReader  # noqa: E402

SECOND = 1797751851


def block(kind, body):
    size = pack("<I", len(body) + 12)
    return pack("<I", kind) + size + body + size


def interface(digits):  # Ethernet, option 9 = if_tsresol, end of options
    return block(1, pack("<HHI", 1, 0, 0) + pack("<HHB3x", 9, 1, digits) + pack("<HH", 0, 0))


def packet(number, ticks):
    return block(6, pack("<IIIII", number, ticks >> 32, ticks & 0xFFFFFFFF, 60, 60) + bytes(60))


def capture(first, second):
    """Build a capture with one packet per interface, one microsecond apart."""
    return (
        block(0x0A0D0D0A, pack("<IHHq", 0x1A2B3C4D, 1, 0, -1))
        + interface(first)
        + interface(second)
        + packet(0, SECOND * 10**first)
        + packet(1, SECOND * 10**second + 10 ** (second - 6))
    )


for first, second, wrong in ((6, 9, 1797751851000.001), (9, 6, 1797751.851000001)):
    data = capture(first, second)
    read = [time for time, _ in dpkt.pcapng.Reader(io.BytesIO(data))]
    other = [float(p.time) for p in PcapNgReader(io.BytesIO(data))]
    print(f"resolutions 1e-{first}, 1e-{second}: dpkt {read}, scapy {other}")
    assert all(abs(time - SECOND) < 1e-5 for time in other)
    assert abs(read[0] - SECOND) < 1e-5 and abs(read[1] - wrong) < 1e-3
PY
