#!/bin/sh
# ns.py 0.4.3 (PyPI) is a network simulator built on SimPy. A port's `rate` is documented as
# "0 for unlimited", and its `qlimit` is in bytes here.
#
# Expected: A port without a rate limit forwards each packet immediately, so nothing is queued and
#   its buffer never overflows.
# Actual: Bytes that leave such a port are not subtracted from its buffer occupancy. After nearly
#   15,000 bytes have passed, at any rate, the port drops every packet for the rest of the
#   simulation.
# Impact: Removing a bottleneck to see what the rest of the network can handle gives wrong results.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
python3 -m pip install --quiet --no-compile --no-deps --target "$dir" ns.py==0.4.3 simpy==4.1.2
PYTHONPATH=$dir python3 -B - <<'PY'
import simpy
from ns.packet.dist_generator import DistPacketGenerator
from ns.packet.sink import PacketSink
from ns.port.port import Port


def passed(rate):
    """Send a 1,500-byte packet every second for 100 s and return (received, dropped)."""
    env = simpy.Environment()
    source = DistPacketGenerator(env, "source", lambda: 1.0, lambda: 1500)
    port, sink = Port(env, rate, qlimit=15_000, limit_bytes=True), PacketSink(env)
    source.out, port.out = port, sink
    env.run(until=100.5)
    return sum(sink.packets_received.values()), port.packets_dropped


found = {rate: passed(rate) for rate in (1_000_000, 0)}
for rate, (there, dropped) in found.items():
    print(f"{rate or 'unlimited'} bit/s: {there} packets passed, {dropped} dropped")
assert found == {1_000_000: (100, 0), 0: (9, 91)}
PY
