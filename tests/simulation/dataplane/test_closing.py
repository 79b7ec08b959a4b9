"""What a connection costs beside its messages: packets that open and close it, and a socket at each end."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.network.linux.host_profile import load_profile
from netsim.results.records.run_record import RunRecord
from tests.helpers import load_scenario_text, simulate_with_log

TEXT = """netsim: 1
duration: 1s
warmup: 0s
runs: 1
nodes: {{n: {{role: manager, count: 2, cores: 4, profile: {profile}}}}}
networks: {{ov: {{driver: overlay, attachable: true, encrypted: {encrypted}}}}}
containers:
  a: {{node: n-1, networks: [{network}]}}
  b: {{node: n-2, networks: [{network}], work: {{cpu: 0s}}}}
load: {{x: {{from: a, to: b, rate: {{constant: 50/s}}, request_size: 100B, response_size: 100B, connection: {connection}, dns: {{cache: true}}}}}}
"""
REQUESTS = 50


def record(
    folder: Path,
    connection: str,
    profile: str = "stock",
    network: str = "host",
    encrypted: str = "false",
) -> RunRecord:
    text = TEXT.format(connection=connection, profile=profile, network=network, encrypted=encrypted)
    return simulate_with_log(load_scenario_text(text, folder))


def packets(found: RunRecord) -> tuple[int, int]:
    """Units on the wire to the server and back."""
    return found.resources["n-1/eth0.tx"].served, found.resources["n-2/eth0.tx"].served


def threads_s(found: RunRecord, node: str) -> float:
    """Processor time of a node."""
    return (
        sum(s.busy_ps for name, s in found.resources.items() if name.startswith(f"{node}/cpu"))
        / 1e12
    )


def test_both_ends_say_that_they_close(tmp_path: Path) -> None:
    """SYN, request, FIN there; SYN-ACK, answer, FIN back. Over a connection that stays open, only messages."""
    there, back = packets(record(tmp_path, "new"))
    assert there == pytest.approx(3 * REQUESTS, abs=3)
    assert back == pytest.approx(3 * REQUESTS, abs=3)
    there, back = packets(record(tmp_path, "{pool: 1}"))
    assert there == pytest.approx(REQUESTS + 1, abs=1)
    assert back == pytest.approx(REQUESTS + 1, abs=1)


def test_a_socket_costs_both_ends(tmp_path: Path) -> None:
    """What a new connection takes of a node's cores beside an open one: a socket, and five packets that go one way or the other."""
    socket = load_profile("stock").cost("tcp.socket").fixed_ps / 1e12
    new, kept = record(tmp_path, "new"), record(tmp_path, "{pool: 1}")
    for node in ("n-1", "n-2"):
        more = (threads_s(new, node) - threads_s(kept, node)) / REQUESTS
        assert socket + 5e-6 < more < socket + 25e-6


def test_where_nothing_costs_anything_closing_has_no_packets(tmp_path: Path) -> None:
    there, back = packets(record(tmp_path, "new", "zero.yaml"))
    assert there == pytest.approx(2 * REQUESTS, abs=2)
    assert back == pytest.approx(2 * REQUESTS, abs=2)


@pytest.mark.parametrize(("encrypted", "most"), [("true", 1), ("false", 4)])
def test_one_receive_queue_gets_all_that_is_encrypted_between_two_nodes(
    encrypted: str, most: int, tmp_path: Path
) -> None:
    found = record(tmp_path, "new", network="ov", encrypted=encrypted)
    used = [
        name for name, s in found.resources.items() if name.startswith("n-2/eth0.rx") and s.served
    ]
    assert len(used) == most
