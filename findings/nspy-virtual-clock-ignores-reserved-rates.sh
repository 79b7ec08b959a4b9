#!/bin/sh
# ns.py 0.4.3 (PyPI) is a network simulator built on SimPy.
#
# Expected: VirtualClockServer guarantees each flow its reserved rate regardless of other traffic.
#   Its documentation asks for the inverse of each rate in bits per second. The WFQServer of ns.py
#   gives this guarantee for equal weights.
# Actual: Packets leave in arrival order. Each packet advances its flow's clock by the time of one
#   bit instead of the whole packet, so the clock never runs ahead and the flow that sends the most
#   gets the most bandwidth.
# Impact: A comparison of schedulers for protecting calls from downloads wrongly concludes that
#   virtual clock scheduling has no effect.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
python3 -m pip install --quiet --no-compile --no-deps --target "$dir" ns.py==0.4.3 simpy==4.1.2
PYTHONPATH=$dir python3 -B - <<'PY'
import simpy
from ns.packet.packet import Packet
from ns.scheduler.virtual_clock import VirtualClockServer
from ns.scheduler.wfq import WFQServer

LINK_BPS, OFFERED_BPS, SIZE = 1e6, (4e6, 1e6), 1000


class Counter:
    def __init__(self):
        self.bits = [0, 0]

    def put(self, packet, **_):
        self.bits[packet.flow_id] += 8 * packet.size


def flow(env, link, number):
    for serial in range(10**9):
        yield env.timeout(8 * SIZE / OFFERED_BPS[number])
        link.put(Packet(env.now, SIZE, serial, flow_id=number))


def shares(kind, promised):
    env = simpy.Environment()
    link = kind(env, LINK_BPS, promised)
    link.out = Counter()
    for number in range(2):
        env.process(flow(env, link, number))
    env.run(20)
    return [round(bits / (20 * LINK_BPS), 2) for bits in link.out.bits]


fair, clock = shares(WFQServer, [1, 1]), shares(VirtualClockServer, [2 / LINK_BPS, 2 / LINK_BPS])
print(f"half the link promised to each, 4 and 1 Mbit/s sent: WFQ {fair}, virtual clock {clock}")
assert fair == [0.5, 0.5]
assert clock == [0.8, 0.2]
PY
