"""DNS, the routing mesh and the external load balancer follow the state of dockerd."""

from collections import Counter
from pathlib import Path

import pytest

from tests.simulation.controlplane.loaded_swarms import simulate_with_load

SWARM_YAML = """netsim: 1
duration: 30s
warmup: 1s
nodes: {m: {role: manager}, w: {}}
networks: {app: {attachable: true}}
outside: {rtt: 1ms, load_balancer: {algorithm: round-robin, healthcheck: CHECK}}
services:
  web: {networks: [app], ports: ["80:80"], placement: {constraints: [node.role == manager]}}
containers: {caller: {node: w-1, networks: [app]}}
load: {users: {rate: {constant: 10/s}, timeout: 500ms, CLIENT}}
faults: [{at: 1s, FAULT}]
"""
INSIDE = "from: caller, to: web, connection: new"
OUTSIDE = 'from: outside, to: "web:80", connection: new'
RESTART, BLOCK = "restart_daemon: w-1, for: 1m", "block: w-1, traffic: vxlan"


@pytest.mark.sample(every=4)
@pytest.mark.parametrize(
    ("fault", "client", "check", "code", "expected"),
    [
        ("kill_daemon: w-1", INSIDE, "none", "dockerd", (289, 291)),
        ("kill_daemon: w-1", INSIDE + ", dns: {cache: true}", "none", "", (0, 0)),
        ("kill_daemon: w-1", OUTSIDE, "none", "", (0, 0)),
        ("pause_daemon: w-1", INSIDE, "none", "dockerd", (284, 291)),
        # Lookups that have waited for less than the timeout are still answered.
        ("pause_daemon: w-1, for: 2.05s", INSIDE, "none", "dockerd", (15, 16)),
        ("pause_daemon: w-1", OUTSIDE, "none", "", (0, 0)),
        ("cut: [w-1, leader], for: 3s", INSIDE, "none", "blocked", (29, 31)),
        # Half of the connections fail: to the end, or for the 4 to 6 s of three checks.
        (RESTART, OUTSIDE, "none", "dockerd", (144, 146)),
        (RESTART, OUTSIDE, "{}", "dockerd", (20, 31)),
        (BLOCK, OUTSIDE, "{}", "blocked", (144, 146)),
        (BLOCK, OUTSIDE, "{through_mesh: true}", "blocked", (20, 31)),
    ],
)
def test_failed_requests_follow_daemon_state(
    fault: str, client: str, check: str, code: str, expected: tuple[int, int], tmp_path: Path
) -> None:
    text = SWARM_YAML.replace("FAULT", fault).replace("CLIENT", client).replace("CHECK", check)
    failed = Counter[str]()
    for each in simulate_with_load(text, tmp_path).failures:
        failed[each.cause.code] += sum(row[0] for row in each.counts.values())
    assert failed.keys() <= {code}
    assert expected[0] <= failed[code] <= expected[1]
