"""A host with one NAT rule tracks all its connections. The counts were measured on Linux 7.3."""

from __future__ import annotations

import pytest

from netsim.network.build import build_model
from netsim.network.limits.conntrack import check_conntrack_table_capacity
from tests.helpers import load_scenario_text, simulate_data_plane

#: Arguments: the nodes' role and sysctls, and the source and the target of 10 connections a second.
SCENARIO = """netsim: 1
duration: 2s
nodes: {n: {count: 2, role: %s, sysctls: {%s}}}
containers:
  host1: {node: n-1, networks: [host]}
  host2: {node: n-2, networks: [host]}
  near: {node: n-1, networks: [host]}
  published: {node: n-1, networks: [bridge], ports: ['80:80']}
  bridged: {node: n-1, networks: [bridge], links: [published]}
  alone: {node: n-1, networks: [none]}
load: {test: {from: %s, to: '%s', rate: {constant: 10/s}}}
"""
#: Connections stay for 120 s.
ENTRIES = 1200


def count_entries(tmp_path, source, target, sysctls="", role="manager"):
    """Return the most entries on each node in a run, and the calculated ones of the fullest."""
    scenario = load_scenario_text(SCENARIO % (role, sysctls, source, target), tmp_path)
    peaks = simulate_data_plane(scenario, build_model(scenario), 1, 0).conntrack_peak
    sysctls = f"nf_conntrack_max: 10, {sysctls}"
    scenario = load_scenario_text(SCENARIO % (role, sysctls, source, target), tmp_path)
    calculated = sum(each.used for each in check_conntrack_table_capacity(build_model(scenario)))
    return [peaks.get("n-1", 0), peaks.get("n-2", 0), calculated]


@pytest.mark.parametrize(
    ("source", "target", "on_first", "on_second"),
    [
        ("outside", "host1:80", 1, 0),
        ("host1", "outside", 1, 0),
        ("host1", "host2", 1, 1),
        ("host1", "near", 1, 0),
        ("n-1", "host1", 1, 0),
        ("n-1", "published", 1, 0),
        ("n-1", "localhost:80", 2, 0),  # To docker-proxy, and from it.
        ("n-2", "published:80", 1, 1),
        ("bridged", "host2", 1, 1),
        ("bridged", "published", 1, 0),
        ("alone", "alone", 0, 0),
    ],
)
def test_host_tracks_what_passes_its_stack(tmp_path, source, target, on_first, on_second):
    expected = [on_first * ENTRIES, on_second * ENTRIES, on_first * ENTRIES]

    assert count_entries(tmp_path, source, target) == pytest.approx(expected, rel=0.02)


def test_bridge_is_not_tracked_without_the_br_netfilter_of_a_swarm(tmp_path):
    assert count_entries(tmp_path, "bridged", "published", role="worker") == [0, 0, 0]


@pytest.mark.parametrize("timeout_s", [1, 30, 120])
def test_entries_follow_the_timeout_of_the_host(tmp_path, timeout_s):
    sysctls = f"net.netfilter.nf_conntrack_tcp_timeout_time_wait: {timeout_s}"

    counts = count_entries(tmp_path, "bridged", "host2", sysctls)

    assert counts == pytest.approx([10 * timeout_s] * 3, rel=0.02, abs=1)


def test_timeout_of_the_host_does_not_apply_to_the_routing_mesh(tmp_path):
    """The sandbox and the task are namespaces of their own, which start with the default."""
    text = """netsim: 1
duration: 2s
nodes:
  n: {role: manager, sysctls: {nf_conntrack_tcp_timeout_time_wait: 10, nf_conntrack_max: 2000}}
services: {web: {ports: ['80:80']}}
load: {test: {from: outside, to: 'web:80', rate: {constant: 10/s}}}
"""
    scenario = load_scenario_text(text, tmp_path)
    model = build_model(scenario)

    peak = simulate_data_plane(scenario, model, 1, 0).conntrack_peak["n-1"]

    assert peak == pytest.approx(100 + 2 * ENTRIES, rel=0.02)
    assert [each.used for each in check_conntrack_table_capacity(model)] == [ENTRIES]
