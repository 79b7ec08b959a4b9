"""Leaf-spine fabrics and WAN links: ECMP hashing, uplink throughput and path latency."""

from __future__ import annotations

import math
from collections import Counter

import numpy as np
import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.limits import check_limits
from netsim.network.linux.flow_hash import select_parallel_link
from netsim.network.path.trace import trace
from netsim.simulation.controlplane.network.underlay import HOST_STACK_DELAY_PS, Underlay

TWO_RACKS_TEMPLATE = """netsim: 1
name: racks
duration: {duration}
warmup: {warmup}
runs: 1
nodes: {{m: {{role: manager, count: 8, cores: 8, labels: {{rack: [a, b], site: [x, y]}},
  nic: {{rate: 10Gbit}}}}}}
fabric: {{latency: 1us{fabric}}}
outside: {{rtt: 1ms}}
networks: {{net: {{driver: overlay}}}}
services:
  src: {{replicas: 4, networks: [net], ports: [{{published: 80, target: 80}}],
    placement: {{constraints: [node.labels.rack == a]}}, work: {{cpu: 10us}}, calls: [{{to: dst}}]}}
  dst: {{replicas: 4, networks: [net], placement: {{constraints: [node.labels.rack == b]}},
    work: {{cpu: 10us}}}}
load:
{load}
"""
REQUEST_WORKLOAD = "  users: {from: outside, to: 'src:80', rate: 10/s}\n"


def make_scenario_yaml(
    fabric: str, load: str = REQUEST_WORKLOAD, duration: str = "1s", warmup: str = "0s"
) -> str:
    return TWO_RACKS_TEMPLATE.format(fabric=fabric, load=load, duration=duration, warmup=warmup)


def compute_expected_empty_bins(balls: int, bins: int) -> float:
    """Return the expected number of empty bins when balls are thrown uniformly at random."""
    return bins * (1 - 1 / bins) ** balls


@pytest.mark.slow
@pytest.mark.parametrize(("flows", "spines"), [(3, 2), (4, 4), (8, 4), (16, 8)])
def test_ecmp_spreads_flows_uniformly_and_independently_of_receive_queue(
    flows: int, spines: int
) -> None:
    """The number of idle spines follows the balls-into-bins formula, within 5 standard errors.

    The receive queue is chosen from other bits of the same hash and must not predict the spine.
    """
    rng = np.random.default_rng(7)
    hashes = rng.integers(0, 1 << 31, (20_000, flows))
    idle = [spines - len({select_parallel_link(int(h), spines) for h in row}) for row in hashes]
    assert abs(np.mean(idle) - compute_expected_empty_bins(flows, spines)) < 5 * np.std(
        idle
    ) / math.sqrt(len(idle))
    pairs = Counter((int(h) % 4, select_parallel_link(int(h), spines)) for h in hashes[:, 0])
    expected = len(hashes) / (4 * spines)
    assert sum((n - expected) ** 2 / expected for n in pairs.values()) < 4 * spines + 6 * math.sqrt(
        8 * spines
    )


@pytest.mark.slow
def test_oversubscribed_uplink_saturates_with_expected_goodput() -> None:
    """Four 10 Gbit/s senders share 1 Gbit/s; with VXLAN, 1398 of 1538 wire bytes are payload."""
    load = "  copy: {from: src, to: dst, bulk: 20GiB, flows: 8}\n"
    result = netsim.run(
        loads(
            make_scenario_yaml(
                ", leaf_spine: {spines: 1, uplink: 1Gbit, buffer: 4MiB}", load, "4s", "2s"
            )
        )
    )
    uplink = result.all_resources["switch/a.up1"].utilization.value
    goodput = result.to_dict()["workloads"]["copy"]["goodput_bps"]["value"]
    assert uplink > 0.995
    assert goodput == pytest.approx(uplink * 1e9 * 1398 / 1538, rel=0.005)
    assert result.all_resources["switch/b.down1"].utilization.value == pytest.approx(
        uplink, abs=0.002
    )


@pytest.mark.slow
def test_switch_forwarding_rate_limits_total_throughput() -> None:
    """Eight 10 Gbit/s NICs share a switch that forwards 2 Gbit/s."""
    load = "  copy: {from: src, to: dst, bulk: 20GiB, flows: 8}\n"
    result = netsim.run(loads(make_scenario_yaml(", rate: 2Gbit, buffer: 4MiB", load, "3s", "2s")))
    utilization = result.all_resources["switch/fabric"].utilization.value
    goodput = result.to_dict()["workloads"]["copy"]["goodput_bps"]["value"]
    assert utilization > 0.995
    assert result.to_dict()["bottleneck"]["resource"] == "switch/fabric"
    assert goodput * 1538 / 1398 == pytest.approx(utilization * 2e9, rel=0.01)


def test_rate_limited_switch_adds_one_hop_in_each_direction() -> None:
    free = trace(build_model(loads(make_scenario_yaml(""))), "src.1", "dst.1")
    blocking = trace(build_model(loads(make_scenario_yaml(", rate: 2Gbit"))), "src.1", "dst.1")
    crossed = [line for line in blocking["request"] if line["resource"] == "switch/fabric"]
    assert len(crossed) == 1
    assert blocking["total_ns"] - free["total_ns"] == pytest.approx(2 * crossed[0]["ns"], abs=0.01)


@pytest.mark.slow
def test_each_flow_uses_exactly_one_spine() -> None:
    """Two equal flows saturate one uplink or two, never one and a half."""
    load = "  copy: {from: src, to: dst, bulk: 20GiB, flows: 2}\n"
    saturated_counts = set()
    for seed in range(4):
        scenario = loads(
            make_scenario_yaml(
                ", leaf_spine: {spines: 4, uplink: 1Gbit, buffer: 4MiB}", load, "500ms"
            )
        )
        result = netsim.run(scenario, seed=seed, runs=1)
        utilizations = [
            result.all_resources[f"switch/a.up{k}"].utilization.value or 0.0 for k in range(1, 5)
        ]
        saturated_counts.add(sum(utilization > 0.5 for utilization in utilizations))
        assert all(utilization > 0.5 or utilization < 0.05 for utilization in utilizations), (
            utilizations
        )
    assert saturated_counts <= {1, 2}


def test_path_latency_is_sum_of_switch_and_wan_hops() -> None:
    """Node m-3 is in the same rack as m-1; m-2 is in another rack at another site."""
    model = build_model(
        loads(
            make_scenario_yaml(
                ", leaf_spine: {spines: 2, uplink: 40Gbit}, wan: {latency: 3ms, rate: 1Gbit}"
            )
        )
    )
    traces = {dst: trace(model, "m-1", dst) for dst in ("m-3", "m-2")}
    switches = {
        dst: [line["resource"] for line in path["request"] if line["stage"] == "switch"]
        for dst, path in traces.items()
    }
    assert switches["m-3"] == ["switch/m-3"]
    assert switches["m-2"] == ["switch/a.up1-2", "switch/x.wan", "switch/b.down1-2", "switch/m-2"]
    wires = {
        dst: sum(line["ns"] for line in path["request"] if line["stage"] == "wire")
        for dst, path in traces.items()
    }
    assert wires == {"m-3": 1_000, "m-2": 4 * 1_000 + 3_000_000}
    control = Underlay(model)
    assert control.get_delay_ps(0, 2) == HOST_STACK_DELAY_PS + 10**6
    assert control.get_delay_ps(0, 1) == HOST_STACK_DELAY_PS + 10**6 + 3 * 10**6 + 3 * 10**9


def test_external_clients_connect_at_the_spines() -> None:
    model = build_model(loads(make_scenario_yaml(", leaf_spine: {spines: 2, uplink: 40Gbit}")))
    path = trace(model, "outside", "src:80")
    switches = [line["resource"] for line in path["request"] if line["stage"] == "switch"]
    rack = "a" if path["ingress_node"] in ("m-1", "m-3", "m-5", "m-7") else "b"
    assert switches[0] == f"switch/{rack}.down1-2"
    reply_switches = [line["resource"] for line in path["reply"] if line["stage"] == "switch"]
    assert reply_switches[-1] == "switch/outside"


def test_limit_checks_report_oversubscription_site_quorum_and_single_spine() -> None:
    model = build_model(
        loads(
            make_scenario_yaml(
                ", leaf_spine: {spines: 2, uplink: 10Gbit}, wan: {latency: 3ms, rate: 1Gbit}"
            )
        )
    )
    limits = {(limit.id, limit.where): limit for limit in check_limits(model)}
    over = limits["oversubscription", "rack a"]
    assert (over.used, over.max, over.status) == (40.0, 20.0, "risk")
    quorum = limits["single-point.site-quorum", "site x"]
    assert (quorum.used, quorum.max, quorum.status) == (4, 3, "risk")
    assert not any(limit.id == "single-point.switch" for limit in check_limits(model))
    single_spine = build_model(
        loads(make_scenario_yaml(", leaf_spine: {spines: 1, uplink: 40Gbit}"))
    )
    assert any(
        limit.id == "single-point.switch" and limit.where == "spine"
        for limit in check_limits(single_spine)
    )


THREE_ZONES_YAML = """netsim: 1
name: zones
duration: 4s
warmup: 1s
runs: 1
nodes: {m: {role: manager, count: 3, cores: 8, profile: stock, labels: {zone: [a, b, c]}}}
fabric: {latency: 1us, wan: {label: zone, latency: 1ms, rate: 10Gbit,
  between: {b/a: 3ms, a/c: 7ms}}}
outside: {rtt: 1ms, load_balancer: {nodes: [m-1]}}
networks: {net: {attachable: true}}
services: {web: {replicas: 3, networks: [net], ports: ["80:80"], work: {cpu: 10us}}}
containers: {box: {node: m-2, networks: [net]}}
load: {users: {from: outside, to: "web:80", rate: {constant: 30/s}, connection: {pool: 3}}}
"""


@pytest.mark.slow
def test_pairwise_zone_latencies_apply_to_control_and_data_plane() -> None:
    """Zone a is 3 ms from b and 7 ms from c. The pair b/c has the default of 1 ms."""
    scenario = loads(THREE_ZONES_YAML)
    model = build_model(scenario)
    underlay = Underlay(model)
    assert [underlay.get_delay_ps(0, k) - HOST_STACK_DELAY_PS for k in (1, 2)] == [
        2 * 10**6 + 3 * 10**9,
        2 * 10**6 + 7 * 10**9,
    ]
    assert underlay.get_delay_ps(1, 2) - HOST_STACK_DELAY_PS == 2 * 10**6 + 10**9
    latency = netsim.run(scenario).to_dict()["workloads"]["users"]["latency_s"]
    mean_s = latency["mean"]["value"]
    # Requests enter in zone a, and each zone serves a third of them.
    assert latency["max"]["value"] == pytest.approx(0.001 + 2 * 0.007, rel=0.03)
    assert mean_s == pytest.approx(0.001 + (0 + 2 * 0.003 + 2 * 0.007) / 3, rel=0.03)
