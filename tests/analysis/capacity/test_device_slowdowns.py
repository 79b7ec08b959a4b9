"""Tests that a bond hashes the addresses of its frames, and that hidden limits are named."""

from __future__ import annotations

import pytest

from netsim.analysis.capacity.bottlenecks.base import TrialMeasurements
from netsim.analysis.capacity.device_slowdowns import (
    explain_full_bond_links,
    explain_userland_proxy,
)
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.report.messages import render
from netsim.simulation.run import simulate

BOND = """netsim: 1
duration: 1s
warmup: 0s
nodes:
  server: {count: 2, nic: {rate: 100Mbit, bond: {xmit_hash_policy: %s}}}
networks: {lan: {driver: %s, parent: eth0}}
containers:
  a: {node: server-1, networks: [lan]}
  b: {node: server-1, networks: [lan]}
  c: {node: server-2, networks: [lan]}
  d: {node: server-2, networks: [lan]}
load:
  first: {from: a, to: c, bulk: 2MB}
  second: {from: b, to: d, bulk: 2MB}
"""
RUNS = 12


def measure(text: str, runs: int) -> TrialMeasurements:
    scenario = loads(text)
    model = build_model(scenario)
    return TrialMeasurements(
        scenario, model, [simulate(scenario, model, 1, k) for k in range(runs)]
    )


@pytest.mark.full
@pytest.mark.parametrize(
    ("policy", "driver", "link_counts"),
    [
        ("layer2", "macvlan", {1, 2}),  # Each container has its own MAC address (moby#35032).
        ("layer2", "ipvlan", {1}),
        ("layer2+3", "ipvlan", {1, 2}),
    ],
)
def test_containers_with_own_addresses_share_a_link_only_by_chance(
    policy: str, driver: str, link_counts: set[int]
) -> None:
    trial = measure(BOND % (policy, driver), RUNS)

    links = trial.model.nodes["server-1"].tx_queue_names_per_link
    used = [sum(run.resources[x].bytes_sent > 0 for x in links) for run in trial.records]
    assert set(used) == link_counts
    (slowdown,) = explain_full_bond_links(trial)
    assert (slowdown.where, slowdown.params["policy"]) == ("server-1", policy)
    assert used.count(1) <= slowdown.params["runs"] <= RUNS
    assert policy in render(slowdown)


RESPONSES = """netsim: 1
duration: 4s
warmup: 1s
nodes: {box: {nic: {rate: 10Mbit, bond: {xmit_hash_policy: layer2}}}}
containers: {web: {node: box-1, ports: ["80:80"]}}
load: {users: {from: outside, to: "box-1:80", rate: {constant: %d/s}, response_size: 200kB}}
"""


@pytest.mark.slow
@pytest.mark.parametrize(("rate_rps", "nodes"), [(4, []), (7, ["box-1"])])
def test_link_is_full_only_if_it_stays_busy(rate_rps: int, nodes: list[str]) -> None:
    """Each response takes 160 ms, so the rates ask for 64% and 112% of a link."""
    slowdowns = explain_full_bond_links(measure(RESPONSES % rate_rps, 1))

    assert [each.where for each in slowdowns] == nodes


CACHE = """netsim: 1
duration: 100ms
warmup: 10ms
nodes: {host: {cores: 16}}
containers: {cache: {node: host-1, software: nginx, ports: ["80:80"]}}
load: {fill: {from: host-1, to: "%s:80", users: 2, response_size: 1MiB, connection: {pool: 2}}}
"""


@pytest.mark.parametrize(("host", "workloads"), [("localhost", ["fill"]), ("host-1", [])])
def test_docker_proxy_is_named_if_it_relays_the_load(host: str, workloads: list[str]) -> None:
    slowdowns = list(explain_userland_proxy(measure(CACHE % host, 1)))

    assert [each.where for each in slowdowns] == workloads
    assert all(map(render, slowdowns))
