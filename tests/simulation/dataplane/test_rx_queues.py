"""Tests how overlay connections are spread over a NIC's receive queues.

The outer UDP source port is a hash of the inner flow (udp_flow_src_port in include/net/udp.h), so
each connection uses one queue. ESP has no ports, so all encrypted traffic between two nodes uses
the same queue.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.helpers import load_scenario_text, simulate_with_log

SCENARIO = """netsim: 1
duration: 1s
warmup: 0s
nodes: {m: {role: manager, count: 2, cores: 4, nic: {rx_queues: 4}}}
networks: {net: {driver: overlay, attachable: true, encrypted: ENCRYPTED}}
containers:
  asks: {node: m-1, networks: [net]}
  answers: {node: m-2, networks: [net], work: {cpu: 10us}}
load: {users: {from: asks, to: answers, rate: {constant: 400/s}, request_size: 20KiB,
  response_size: 1KiB, connection: {pool: POOL}}}
"""


@pytest.mark.parametrize(
    ("encrypted", "pool", "queues"),
    [("false", 1, 1), ("false", 100, 4), ("true", 1, 1), ("true", 100, 1)],
)
def test_only_unencrypted_connections_spread_over_rx_queues(
    encrypted: str, pool: int, queues: int, tmp_path: Path
) -> None:
    text = SCENARIO.replace("ENCRYPTED", encrypted).replace("POOL", str(pool))
    resources = simulate_with_log(load_scenario_text(text, tmp_path)).resources
    for node in ("m-1", "m-2"):
        arrived = [resources[f"{node}/eth0.rx{queue}"].arrived for queue in range(4)]
        assert sum(count > 0 for count in arrived) == queues
        # Each queue gets 25 of 100 flows with a standard deviation of 4.3, so twice the mean is
        # almost six standard deviations away.
        if queues > 1:
            assert max(arrived) < 2 * sum(arrived) / 4
