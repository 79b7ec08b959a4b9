"""The shipped scenarios with racks and sites, compared with calculations by hand."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from tests.scenarios.shipped_runs import run_variant

pytestmark = pytest.mark.slow

#: The bits that a response of 256 KiB takes on the wire: 1,538 bytes for each 1,398 of payload.
RESPONSE_WIRE_BITS = 262_144 * 8 * 1538 / 1398
UPLINKS_BPS = 2 * 10e9

TWO_RACKS = """netsim: 1
duration: 8s
warmup: 1s
runs: 1
nodes: {m: {role: manager, count: 6, labels: {rack: [a, b]}}}
fabric: {leaf_spine: {spines: 2}}
outside: {load_balancer: {nodes: [m-1], healthcheck: none}}
networks: {shop: {}}
services:
  web:
    networks: [shop]
    ports: ["80:80"]
    placement: {constraints: [node.hostname == m-1]}
    work: {workers: 64}
    calls: [{to: db, connection: new, timeout: 200ms}]
  db: {replicas: 2, networks: [shop], placement: {constraints: [node.hostname == %s]}}
load: {users: {from: outside, to: "web:80", rate: {constant: 50/s}, timeout: 1s}}
faults: [{at: 2s, %s, for: 2s}]
"""
RACK_PARTITION = "partition: [[m-1, m-3, m-5], [m-2, m-4, m-6]]"


@pytest.mark.full
def test_responses_between_racks_fill_half_of_each_uplink() -> None:
    expected = 4500 * RESPONSE_WIRE_BITS / UPLINKS_BPS  # 51.9%

    result = run_variant("leaf-spine", {"duration": "3s", "load.copy.start": "2999ms"}, runs=2)

    up, down = (
        [result.all_resources[f"switch/{link}{spine}"].utilization.value for spine in (1, 2)]
        for link in ("b.up", "a.down")
    )
    assert sum(up) == pytest.approx(2 * expected, rel=0.05)
    # ECMP hashes only the few dozen connections that are in use, so the split is uneven.
    assert min(up) > max(up) / 2
    assert sum(down) == pytest.approx(2 * expected, rel=0.05)


@pytest.mark.full
def test_uplinks_cap_the_throughput_under_overload() -> None:
    max_rps = UPLINKS_BPS / RESPONSE_WIRE_BITS  # 8,669 req/s
    overload = {
        "duration": "1s",
        "load.copy.start": "999ms",
        "load.users.rate": "{poisson: 9500/s}",
    }

    result = run_variant("leaf-spine", overload)

    assert result.bottleneck.resource.startswith(("switch/b.up", "switch/a.down"))
    assert 0.93 * max_rps < result.workload_metrics["users"].throughput_per_s.value < 1.01 * max_rps


def test_each_wan_crossing_adds_its_round_trip_to_the_latency() -> None:
    """Half of the requests cross the 30 ms WAN at least once, and more than 1% cross it twice."""
    # With `requests: 100`, the p99 would lie just where the requests with a handshake begin.
    steady = {"faults": "[]", "duration": "10s", "load.users.connection": "{pool: 60}"}

    far, near = (
        run_variant("two-sites", overrides).workload_metrics["users"].latency_s
        for overrides in (steady, steady | {"fabric.wan.latency": "1us"})
    )

    assert far["p50"].value - near["p50"].value == pytest.approx(0.030, abs=0.001)
    assert far["p99"].value - near["p99"].value == pytest.approx(0.060, abs=0.003)


@pytest.mark.full
@pytest.mark.parametrize(
    ("db_node", "fault", "is_cut_off"),
    [
        ("m-2", RACK_PARTITION, True),
        ("m-3", RACK_PARTITION, False),
        ("m-2", "switch_down: b", True),
        ("m-3", "switch_down: b", False),
        ("m-3", "switch_down: true", True),
    ],
)
def test_calls_fail_only_while_a_fault_separates_caller_and_callee(
    db_node: str, fault: str, *, is_cut_off: bool
) -> None:
    """The caller is in rack a, as is m-3. m-2 is in rack b."""
    result = netsim.run(loads(TWO_RACKS % (db_node, fault)))

    during = [row.completed_per_s for row in result.series if 2.05 < row.t_s < 3.7]
    around = [row.failed_per_s for row in result.series if row.t_s < 1.7 or 5.5 < row.t_s < 7.7]
    assert (max(during) == 0) is is_cut_off
    assert max(around) == 0
    assert (result.workload_metrics["users"].failed > 0) is is_cut_off
