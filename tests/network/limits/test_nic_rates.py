"""Tests of the packet rate and bandwidth limits of cloud NICs."""

import pytest

import netsim
from netsim.network.build import build_model
from netsim.network.limits import check_limits
from tests.helpers import REPO_ROOT
from tests.network.limits.helpers import find_limit, usage


@pytest.mark.slow
def test_estimated_bandwidth_matches_the_simulation() -> None:
    scenario = netsim.load(
        REPO_ROOT / "scenarios/capacity/cloud-burst.yaml", {"duration": "20s", "runs": "1"}
    )
    baseline_mbps = 256

    limits = check_limits(build_model(scenario, audit=True))
    result = netsim.run(scenario)

    (limit,) = (limit for limit in limits if limit.id == "nic.baseline")
    simulated_mbps = max(nic.baseline_ratio.value for nic in result.burst_credit) * baseline_mbps
    # 9,000 Poisson arrivals have a standard deviation of 1%.
    assert limit.used == pytest.approx(simulated_mbps, rel=0.04)
    assert limit.status == "risk"


def test_packet_rate_includes_calls_and_the_routing_mesh() -> None:
    text = """
nodes: {e: {role: manager, nic: {pps: 1000000/s}}, w: {count: 2, nic: {pps: 5000/s}}}
outside: {load_balancer: {nodes: [e-1]}}
networks: {net: {}}
services:
  web:
    networks: [net]
    ports: ["80:80"]
    placement: {constraints: [node.hostname == w-1]}
    calls: [{to: db, count: 2, request_size: 400B, response_size: 4000B}]
  db: {networks: [net], placement: {constraints: [node.hostname == w-2]}}
load: {u: {from: outside, to: "web:80", rate: 1000/s, request_size: 100B, response_size: 1000B}}
"""

    # For each request, w-1 also receives two responses of three packets from db.
    assert usage(find_limit(text, "nic.packets", "w-1")) == (1000 + 2 * 3 * 1000, 5000, "risk")
    # The entry node receives each request from outside and each response from web.
    assert find_limit(text, "nic.packets", "e-1").used == 2000


def test_several_targets_share_the_packets_by_address() -> None:
    text = """
nodes: {e: {role: manager}, a: {nic: {pps: 900/s}}, b: {nic: {pps: 900/s}}}
networks: {net: {}}
services:
  web:
    networks: [net]
    ports: ["80:80"]
    placement: {constraints: [node.hostname == e-1]}
    calls: [{to: [blue, green], request_size: 100B, response_size: 100B}]
  blue: {networks: [net], replicas: 3, placement: {constraints: [node.hostname == a-1]}}
  green:
    networks: [net]
    replicas: 3
    endpoint_mode: dnsrr
    placement: {constraints: [node.hostname == b-1]}
outside: {load_balancer: {nodes: [e-1]}}
load: {u: {from: outside, to: "web:80", rate: 1000/s}}
"""

    used = [find_limit(text, "nic.packets", node).used for node in ("a-1", "b-1")]

    assert used == [250, 750]
