"""What keeps a client from connecting: ports, deadlines, a full server, or an entry node."""

from __future__ import annotations

from collections import Counter
from pathlib import Path

import pytest

from tests.helpers import SECOND_PS, load_scenario_text, simulate_with_log
from tests.simulation.dataplane.planes import count_outcomes

PAIR = """netsim: 1
duration: 4100ms
warmup: 0s
start: cold
nodes: {m: {role: manager, count: 2}}
networks: {net: {attachable: true}}
containers: {client: {node: m-1, networks: [net]}, server: {node: m-2, networks: [net]}}
load: {x: {from: client, to: server, rate: {constant: 3/s}, connection: new, timeout: 300ms}}
"""
MESH = """netsim: 1
duration: 1010ms
warmup: 0s
start: cold
nodes: {m: {role: manager, count: 3}, w: {}}
services: {web: {ports: ['80:80'], placement: {constraints: [node.role == worker]}}}
load: {x: {from: outside, to: 'web:80', rate: {constant: 40/s}, connection: new}}
"""


def simulate_outcomes(text: str, folder: Path, settings: dict[str, object]) -> Counter[str]:
    record = simulate_with_log(load_scenario_text(text, folder, settings))
    return count_outcomes(record.workloads["x"].log)


@pytest.mark.parametrize(
    ("sysctl", "completed"),
    [("tcp_tw_reuse: 0", 6), ("tcp_tw_reuse: 1", 12), ("tcp_max_tw_buckets: 5", 12)],
)
def test_time_wait_uses_up_six_ports_unless_they_are_reused_or_skip_it(
    sysctl: str, completed: int, tmp_path: Path
) -> None:
    kernel = f"{{ip_local_port_first: 40000, ip_local_port_last: 40005, {sysctl}}}"
    (tmp_path / "six.yaml").write_text(f"name: six\nbase: stock\nkernel: {kernel}")

    outcomes = simulate_outcomes(PAIR, tmp_path, {"nodes.m.profile": "six.yaml"})

    assert (outcomes["completed"], outcomes.total()) == (completed, 12)


@pytest.mark.parametrize(("deadline", "outcome"), [("45ms", "timeout"), ("55ms", "completed")])
def test_connect_timeout_below_the_round_trip_fails_without_any_loss(
    deadline: str, outcome: str, tmp_path: Path
) -> None:
    settings = {"outside.rtt": "50ms", "load.x.connect_timeout": deadline}

    assert simulate_outcomes(MESH, tmp_path, settings) == {outcome: 40}


@pytest.mark.parametrize("reclaims", [True, False])
def test_proxy_that_closes_idle_connections_serves_more_clients_than_its_limit(
    tmp_path: Path, *, reclaims: bool
) -> None:
    """Twelve connections take turns, and only one of them is ever busy."""
    settings = {
        "duration": "1010ms",
        "containers.server.work": {"connections": 4} | ({"reclaim_at": "75%"} if reclaims else {}),
        "load.x.rate": "{constant: 36/s}",
        "load.x.connection": "{pool: 12, order: fifo}",
    }

    outcomes = simulate_outcomes(PAIR, tmp_path, settings)

    assert (outcomes == {"completed": 36}) == reclaims


@pytest.mark.parametrize(("clients", "nodes"), [(1, 1), (40, 3)])
def test_source_hash_sends_each_client_to_one_entry_node(
    clients: int, nodes: int, tmp_path: Path
) -> None:
    balancer = {"algorithm": "source-hash", "nodes": ["m-*"]}
    settings = {"outside": {"clients": clients, "load_balancer": balancer}}

    resources = simulate_with_log(load_scenario_text(MESH, tmp_path, settings)).resources

    assert sum(resources[f"switch/m-{k}"].arrived > 0 for k in (1, 2, 3)) == nodes


REMOVED_VIP = """netsim: 1
duration: 18s
warmup: 1s
nodes: {m: {role: manager}}
networks: {net: {}}
services: {app: {networks: [net]}, db: {networks: [net], image: {shutdown_time: 0s}}}
operations: [{at: 0s, scale: {db: 0}}]
load: {x: {from: app, to: db, rate: {constant: 2/s}, connection: new, dns: {cache: true}}}
"""


def test_connects_to_a_removed_vip_hang_until_arp_fails_and_then_fail_every_3_s(
    tmp_path: Path,
) -> None:
    """The VIP goes at 3 to 4 s. Its neighbor entry lasts 8 s, and each round of ARP takes 3 s."""
    log = simulate_with_log(load_scenario_text(REMOVED_VIP, tmp_path)).workloads["x"].log

    ends_s = sorted({round(each / SECOND_PS, 1) for each in log.finish_ps[log.start_ps > 5e12]})

    assert 3 + 8 + 3 <= ends_s[0] <= 4 + 8 + 3
    assert ends_s[:3] == pytest.approx([ends_s[0] + 3 * k for k in range(3)])
    assert count_outcomes(log).keys() == {"completed", "no_backend"}


def test_udp_flow_that_began_before_its_service_had_a_task_never_reaches_one(
    tmp_path: Path,
) -> None:
    """Each datagram refreshes the conntrack entry that has no NAT (moby#35135)."""
    flow = "from: outside, to: 'logs:514', rate: {constant: 5/s}, datagram: 99B"
    text = f"""netsim: 1
duration: 5s
warmup: 0s
nodes: {{m: {{role: manager}}}}
services: {{logs: {{replicas: 0, ports: ['514:514/udp']}}}}
operations: [{{at: 1s, scale: {{logs: 1}}}}]
load: {{early: {{{flow}}}, late: {{{flow}, start: 3s}}}}
"""

    workloads = simulate_with_log(load_scenario_text(text, tmp_path)).workloads

    assert [set(count_outcomes(workloads[x].log)) for x in ("early", "late")] == [
        {"no_backend"},
        {"completed"},
    ]
