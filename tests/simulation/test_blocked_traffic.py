"""Tests of firewalls, VPNs and hosts that drop one kind of traffic while the swarm looks fine."""

from __future__ import annotations

from statistics import fmean
from typing import Any

import numpy as np
import pytest
from scipy.stats import kstest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.analysis.recommend.proposals.nodes import propose_unblocking_traffic
from netsim.network.build import build_model
from netsim.network.path.unreachable_tasks import list_unreachable_tasks
from netsim.simulation.controlplane.simulate import collect_failovers
from tests.simulation.controlplane.swarms import build_swarm

#: A proxy on the manager calls three tasks, one on each node (docker/for-linux#91).
PROXY = """
netsim: 1
duration: 3s
warmup: 1s
runs: 1
nodes: {manager: {role: manager}, worker: {count: 2}}
networks: {app: {encrypted: false}}
services:
  web: {replicas: 3, networks: [app]}
  proxy:
    networks: [app]
    ports: [{published: 443, target: 443, mode: host}]
    placement: {constraints: [node.role == manager]}
    calls: [{to: web, connection: new, timeout: 500ms}]
load: {users: {from: outside, to: "proxy:443", rate: {constant: 20/s}, timeout: 2s}}
"""
#: External clients enter at the manager, and the task is on the worker.
MESH = """
netsim: 1
duration: 3s
warmup: 1s
runs: 1
underlay: {vpn: wireguard}
nodes: {manager: {role: manager}, worker: {}}
outside: {clients: 1000000, rtt: 100ms, load_balancer: {nodes: [manager-1]}}
services: {web: {ports: ["80:80"], placement: {constraints: [node.role == worker]}}}
load: {users: {from: outside, to: "web:80", rate: {constant: 10/s}, connection: new, timeout: 2s}}
"""
ENCRYPTED = {"networks.app.encrypted": True}
CHECKSUM_BUG = {"nodes.worker.nic": {"vxlan_checksum_bug": True}}


def load(text: str, settings: dict[str, Any]) -> netsim.Scenario:
    return loads(text, overrides=settings)


def run(text: str, settings: dict[str, Any], effort: str = "verdict") -> netsim.Result:
    return netsim.run(load(text, settings), effort=effort, failure_matrix=False)


def block(traffic: str, *nodes: str, **options: object) -> dict[str, Any]:
    return {"faults": [{"at": "0s", "block": n, "traffic": traffic, **options} for n in nodes]}


@pytest.mark.full
@pytest.mark.parametrize(
    ("settings", "failed_thirds"),
    [
        (block("esp", "manager-1") | ENCRYPTED, 2),
        pytest.param(block("esp", "worker-1") | ENCRYPTED, 1, marks=pytest.mark.slow),
        pytest.param(block("vxlan", "worker-1") | ENCRYPTED, 1, marks=pytest.mark.slow),
        (block("vxlan", "worker-1", "worker-2"), 2),
        pytest.param(
            block("vxlan", "worker-1") | {"underlay": {"vpn": "wireguard"}},
            1,
            marks=pytest.mark.slow,
        ),
        (block("esp", "manager-1"), 0),
        pytest.param(block("icmp", "manager-1"), 0, marks=pytest.mark.slow),
        (CHECKSUM_BUG, 2),
        pytest.param(CHECKSUM_BUG | ENCRYPTED, 0, marks=pytest.mark.slow),
        pytest.param(
            {"nodes.worker.nic": {"vxlan_checksum_bug": True, "offloads": ["gro"]}},
            0,
            marks=pytest.mark.slow,
        ),
        ({"nodes.worker.ipvs": False}, 0),  # Only the caller's node needs IPVS.
    ],
)
def test_calls_fail_only_on_the_blocked_paths(settings: dict[str, Any], failed_thirds: int) -> None:
    result = run(PROXY, settings)

    users = result.workload_metrics["users"]
    assert users.failed == pytest.approx(users.sent * failed_thirds / 3, abs=1)
    for event in result.to_dict()["failovers"]:
        assert (event["cause"] or {}).get("code") == ("blocked" if failed_thirds else None)
        assert event["node_down_s"]["value"] is None


@pytest.mark.sample("settings2")
@pytest.mark.parametrize(
    "settings",
    [
        block("esp", "manager-1") | ENCRYPTED,
        (CHECKSUM_BUG),
        ({"nodes.worker.engine": "29.1.3"} | ENCRYPTED),
    ],
)
def test_default_pool_does_not_hide_broken_paths(settings: dict[str, Any]) -> None:
    result = run(PROXY.replace("connection: new, ", ""), settings)

    users = result.workload_metrics["users"]
    assert users.failed == pytest.approx(users.sent * 2 / 3, abs=1)
    assert result.status == "fail"


@pytest.mark.slow
def test_unreachable_tasks_fail_a_run_whose_pool_avoids_them() -> None:
    result = run(PROXY.replace("connection: new", "connection: {pool: 8}"), CHECKSUM_BUG)

    assert result.workload_metrics["users"].failed == 0
    assert [each.text for each in result.thresholds if each.status == "fail"] == ["reachable"]


@pytest.mark.parametrize(
    ("text", "settings", "expected"),
    [
        (PROXY, block("vxlan", "worker-1"), [("proxy", 1, 3)]),
        (PROXY, block("vxlan", "worker-1", one_way=True), [("proxy", 1, 3)]),
        (PROXY, block("vxlan", "worker-1", **{"for": "1s"}), []),
        (PROXY, block("esp", "worker-1"), []),
        (PROXY, block("gossip", "worker-1"), []),
        (
            PROXY,
            CHECKSUM_BUG | {"services.web.placement.constraints": ["node.role==manager"]},
            [],
        ),
        (MESH, block("vxlan", "worker-1"), [("outside", 1, 1)]),
    ],
)
def test_only_lasting_rules_on_used_paths_make_tasks_unreachable(
    text: str, settings: dict[str, Any], expected: list[tuple[str, int, int]]
) -> None:
    found = list_unreachable_tasks(build_model(load(text, settings)))

    assert [(each.source, each.broken_paths, each.paths) for each in found] == expected


def test_recommended_override_removes_only_the_firewall_rules() -> None:
    rule = {"at": "0s", "block": "worker-1"}
    crash = {"at": "1s", "crash": "worker-2"}
    faults = {"faults": [rule | {"traffic": "esp"}, crash, rule | {"traffic": "gossip"}]}

    (change,) = propose_unblocking_traffic(load(PROXY, faults), "worker-1")

    fixed = load(PROXY, faults | dict(change.cli_overrides))
    assert [fault.verb for fault in fixed.faults] == ["crash"]


@pytest.mark.slow
@pytest.mark.parametrize(("limit", "status"), [("> 290ms", "pass"), ("< 290ms", "fail")])
def test_short_single_run_decides_if_all_its_parts_agree(limit: str, status: str) -> None:
    settings = {"load.users.request_size": "2000B", "duration": "5s"}

    result = run(MESH, settings | {"thresholds": [f"users.latency.p50 {limit}"]})

    assert result.status == status


@pytest.mark.slow
def test_short_single_run_is_inconclusive_if_its_parts_disagree() -> None:
    faults = block("vxlan", "manager-1", **{"for": "1s"})

    result = run(PROXY, faults | {"thresholds": ["users.errors < 30%"]})

    assert result.status == "inconclusive"


@pytest.mark.slow
def test_calls_succeed_again_when_the_rule_is_removed() -> None:
    users = run(PROXY, block("vxlan", "manager-1", **{"for": "1s"})).workload_metrics["users"]

    assert users.failed == pytest.approx(20 * 2 / 3, abs=1)


@pytest.mark.sample("vip")
@pytest.mark.parametrize("text", [PROXY, MESH], ids=["vip", "mesh"])
def test_node_without_ipvs_refuses_vips_and_mesh_ports(text: str) -> None:
    result = run(text, {"nodes.manager.ipvs": False})

    users = result.workload_metrics["users"]
    assert (users.completed, list(users.errors)) == (0, ["refused"])
    assert "blocked" in [finding.code for finding in result.findings]


@pytest.mark.full
@pytest.mark.parametrize(
    ("settings", "key"),
    [
        ({"nodes.manager.ipvs": False}, "services.web.endpoint_mode"),
        (CHECKSUM_BUG, "nodes.worker.nic.offloads"),
        (block("vxlan", "manager-1"), "faults[0]"),
    ],
)
def test_answer_names_the_cause_and_a_change_that_works(settings: dict[str, Any], key: str) -> None:
    summary = run(PROXY, settings, "quick").summary

    assert "blocked" in [cause.code for cause in summary.causes]
    fix = summary.recommendations[0].set
    assert list(fix) == [key]
    assert run(PROXY, settings | fix).workload_metrics["users"].failed == 0


@pytest.mark.slow
@pytest.mark.parametrize(
    ("traffic", "is_marked_down", "keeps_backend"),
    [("control", True, True), ("gossip", False, False), ("vxlan", False, True)],
)
def test_control_plane_notices_only_its_own_traffic(
    traffic: str, *, is_marked_down: bool, keeps_backend: bool
) -> None:
    swarm = build_swarm(build_model(load(PROXY, block(traffic, "worker-1"))), 1, 0)
    worker = swarm.underlay.index["worker-1"]
    (task,) = swarm.store.nodes[worker].tasks

    swarm.env.run(until=30)

    assert (swarm.store.nodes[worker].state == "down") == is_marked_down
    # Without the control connection, the old task keeps running and gossip keeps announcing it.
    assert swarm.views.has_backend(0, task) == keeps_backend


@pytest.mark.sample("settings1-3", "settings3-2")
@pytest.mark.parametrize(
    ("settings", "round_trips"),
    [
        ({"load.users.request_size": "1000B"}, 2),
        ({"load.users.request_size": "2000B"}, 3),
        ({"load.users.request_size": "8000B"}, 3),
        ({"load.users.request_size": "2000B", "outside.clients": 1}, 2),
        (
            {"load.users.request_size": "2000B", "networks": {"d": {"ingress": True, "mtu": 1370}}},
            2,
        ),
        ({"load.users.request_size": "2000B", "underlay": {}}, 2),
    ],
)
def test_new_client_pays_a_round_trip_for_the_path_mtu(
    settings: dict[str, Any], round_trips: int
) -> None:
    """Measured on Linux 6.12: two round trips after the handshake at first, and then one."""
    users = run(MESH, settings).workload_metrics["users"]

    assert users.latency_s["p50"].value == pytest.approx(0.1 * round_trips, abs=0.005)


@pytest.mark.sample("1400B-100B-errors2")
@pytest.mark.parametrize(
    ("request_size", "response_size", "errors"),
    [("1300B", "100B", []), ("100B", "30kB", []), ("1400B", "100B", ["mtu"])],
)
def test_filtered_icmp_hangs_only_large_requests(
    request_size: str, response_size: str, errors: list[str]
) -> None:
    sizes = {"load.users.request_size": request_size, "load.users.response_size": response_size}

    users = run(MESH, block("icmp", "manager-1") | sizes).workload_metrics["users"]

    assert list(users.errors) == errors
    assert users.failed == (users.sent if errors else 0)


def restart_vpn(run_index: int, *, behind_nat: bool) -> dict[str, Any]:
    settings = {
        "nodes.worker.behind_nat": behind_nat,
        "underlay.vpn": "wireguard-go",
        "duration": "60s",
        "faults": [{"at": "10s", "restart_vpn": "manager-1"}],
    }
    swarm = build_swarm(build_model(load(MESH, settings)), 1, run_index)
    swarm.env.run(until=60)
    return {**collect_failovers(swarm)[0], "tasks": swarm.store.last_task_id}


@pytest.mark.slow
def test_vpn_restart_gets_a_node_behind_nat_marked_down() -> None:
    """Five real restarts: Down after 11.2 to 16.0 s, and the task was replaced each time.

    Single runs spread more: the grace period is 13.5 to 16.5 s, and up to 5.5 s of it have passed.
    """
    events = [restart_vpn(index, behind_nat=True) for index in range(5)]

    assert 11 <= fmean(event["node_down_s"] for event in events) <= 16
    for event in events:
        assert 8 <= event["node_down_s"] <= 16.5
        assert event["replaced_s"] > event["node_down_s"]
        assert event["tasks"] == 2


@pytest.mark.full
def test_detection_time_has_the_distribution_that_swarmkit_implies() -> None:
    """The deadline is three periods after the last heartbeat, and a period is 4.5 to 5.5 s."""
    periods_s = np.linspace(4.5, 5.5, 101)

    def cdf(times_s: Any) -> Any:
        return np.clip(times_s[:, None] - 2 * periods_s, 0, periods_s).mean(axis=1) / 5

    downs_s = [restart_vpn(index, behind_nat=True)["node_down_s"] for index in range(100)]
    # The tunnel is back after 15.2 s, so a node with one of the latest deadlines stays Ready.
    times_s = [16.5 if each is None else each for each in downs_s]

    assert cdf(np.array([11.0])) == pytest.approx(0.2)
    assert kstest(times_s, cdf).pvalue > 0.01


@pytest.mark.parametrize("run_index", range(2))
def test_vpn_restart_with_endpoints_on_both_sides_changes_nothing(run_index: int) -> None:
    event = restart_vpn(run_index, behind_nat=False)

    assert (event["node_down_s"], event["tasks"]) == (None, 1)


@pytest.mark.slow
@pytest.mark.parametrize(("vpn", "measured_ns"), [("wireguard-go", 26.2), ("tinc", 37.3)])
def test_vpn_costs_the_measured_cpu_time_per_byte(vpn: str, measured_ns: float) -> None:
    """The measurements repeat within 20%."""

    def measure_ns_per_byte(underlay: dict[str, str]) -> float:
        settings = {"underlay": underlay, "load.users.response_size": "1MB", "outside.rtt": "1ms"}
        simulation = netsim.Simulation(load(MESH, settings))
        completed = simulation.run().workload_metrics["users"].completed
        return sum(host.cpu.busy_s for host in simulation.hosts.values()) * 1e3 / completed

    added_ns = measure_ns_per_byte({"vpn": vpn}) - measure_ns_per_byte({})

    assert added_ns == pytest.approx(measured_ns, rel=0.2)


def test_bridges_without_nat_fail_as_on_docker_28() -> None:
    option = "com.docker.network.bridge"
    text = f"""
    netsim: 1
    duration: 2s
    warmup: 1s
    runs: 1
    swarm: {{engine: "28.5"}}
    nodes: {{n: {{role: manager}}}}
    networks:
      plain: {{driver: bridge, options: {{{option}.enable_ip_masquerade: false}}}}
      routed: {{driver: bridge, options: {{{option}.gateway_mode_ipv4: routed}}}}
    containers:
      cli: {{node: n-1, networks: [plain]}}
      srv: {{node: n-1, networks: [routed], ports: ["8080:80"]}}
    load:
      out: {{from: cli, to: outside, rate: 10/s, connection: new, timeout: 2s}}
      port: {{from: outside, to: "n-1:8080", rate: 10/s, connection: new, timeout: 2s}}
    """

    result = run(text, {"duration": "5s", "thresholds": ["out.errors > 99%", "port.errors > 99%"]})

    workloads = result.workload_metrics
    assert result.status == "pass"
    assert (workloads["out"].completed, list(workloads["out"].errors)) == (0, ["timeout"])
    assert (workloads["port"].completed, list(workloads["port"].errors)) == (0, ["refused"])


@pytest.mark.slow
def test_run_reports_that_ipv6_to_localhost_is_not_modeled() -> None:
    result = run(MESH, {"load.users.from": "manager-1", "load.users.to": "localhost:80"})

    assert [each["code"] for each in result.to_dict()["summary"]["not_modeled"]] == ["ipv6"]


def test_ipv6_address_is_rejected_as_unsupported() -> None:
    with pytest.raises(netsim.ScenarioError) as error:
        load(MESH, {"load.users.from": "manager-1", "load.users.to": '"[::1]:80"'})

    assert [problem.code for problem in error.value.problems] == ["UNSUPPORTED"]
