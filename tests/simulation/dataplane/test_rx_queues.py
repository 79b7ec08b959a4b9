"""One connection over an overlay is one outer UDP flow: its source port is a hash of the inner flow (Linux:
udp_flow_src_port in include/net/udp.h), so the card puts it on one receive queue, and many connections on all. ESP has no ports: between two nodes all of it is one flow to a card."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.helpers import load_scenario_text, simulate_with_log

TEXT = """netsim: 1
duration: 1s
warmup: 0s
nodes: {m: {role: manager, count: 2, cores: 4, nic: {rx_queues: 4}}}
networks: {net: {driver: overlay, attachable: true, encrypted: ENCRYPTED}}
containers:
  asks: {node: m-1, networks: [net]}
  answers: {node: m-2, networks: [net], work: {cpu: 10us}}
load: {users: {from: asks, to: answers, rate: {constant: 400/s}, request_size: 20KiB, response_size: 1KiB, connection: {pool: POOL}}}
"""


@pytest.mark.parametrize(
    ("encrypted", "pool", "queues"),
    [("false", 1, 1), ("false", 100, 4), ("true", 1, 1), ("true", 100, 1)],
)
def test_one_flow_stays_on_one_queue_and_many_spread(
    encrypted: str, pool: int, queues: int, tmp_path: Path
) -> None:
    text = TEXT.replace("ENCRYPTED", encrypted).replace("POOL", str(pool))
    stations = simulate_with_log(load_scenario_text(text, tmp_path)).resources
    for node in ("m-1", "m-2"):
        arrived = [stations[f"{node}/eth0.rx{queue}"].arrived for queue in range(4)]
        assert sum(count > 0 for count in arrived) == queues
        # of 100 flows 25 a queue, standard deviation 4.3: one false alarm in ten million with six of them
        if queues > 1:
            assert max(arrived) < 2 * sum(arrived) / 4
