"""The cost of Docker's networking is named if it is the limit, and a shorter path helps."""

from __future__ import annotations

from collections import Counter
from pathlib import Path

import pytest

import netsim
from netsim.analysis.capacity.bottlenecks.packet_costs import find_costly_part
from netsim.analysis.capacity.root_cause import rank_bottleneck_candidates
from netsim.analysis.capacity.trial import Trial
from netsim.analysis.inputs.host_calibration import HostCosts
from netsim.analysis.inputs.loading import load, loads
from netsim.network.build import build_model
from netsim.network.limits.open_files import open_connections_per_task
from netsim.report.messages import render
from netsim.simulation.run import simulate
from tests.analysis.recommend.proposals import propose, relieve
from tests.helpers import REPO_ROOT

REPORTS = REPO_ROOT / "validation" / "advice" / "reports"
PUBLISHED = REPO_ROOT / "tests" / "data" / "host_reports"
OVERLAY = """netsim: 1
duration: 200ms
warmup: 0s
nodes:
  node:
    count: 2
    role: manager
    nic: {rate: 25Gbit, offloads: [tso, gso, gro, rx-checksum, tx-checksum]}
networks: {app: {}}
services: {sender: {networks: [app]}, sink: {networks: [app]}}
load: {copy: {from: sender, to: sink, bulk: 50MB}}
thresholds: [copy.speed > 14Gbit]
"""


@pytest.mark.parametrize(
    ("parts", "code"),
    [
        ({"proxy": 24, "app.work": 10, "queue:threads": 700}, "userland_proxy"),
        ({"proxy": 24, "app.work": 60, "queue:threads": 700}, None),
        ({"proxy": 24, "app.wait": 60, "queue:workers": 700}, None),
        ({"proxy": 24, "app.work": 10, "queue:nic_tx": 700}, None),
        ({"proxy": 24, "app.work": 60}, "userland_proxy"),
        ({"veth": 3, "vxlan.encap": 3, "esp.encrypt": 5}, "virtual_network"),
        ({"veth": 3, "esp.encrypt": 5}, "encryption"),
        ({"veth": 3, "outside": 700}, None),
        ({"outside": 700}, None),
    ],
)
def test_stages_must_explain_the_latency(parts: dict[str, int], code: str | None) -> None:
    found = find_costly_part(Counter(parts))

    assert (found and found[0]) == code


@pytest.mark.parametrize(
    ("queue_s", "allowed_s", "code"), [(0, 31, "userland_proxy"), (0, 29, None), (9, 41, None)]
)
def test_small_part_counts_if_it_alone_misses_the_threshold(
    queue_s: int, allowed_s: int, code: str | None
) -> None:
    parts_s = Counter({"proxy": 3, "app.work": 30, "queue:threads": queue_s})

    found = find_costly_part(parts_s, allowed_s)

    assert (found and found[0]) == code


@pytest.mark.parametrize(
    ("overrides", "is_proposed"),
    [
        ({}, True),
        ({"services.sink.ports": "['80:8080']"}, True),
        ({"services.sink.replicas": "3"}, False),
        ({"services.sink.update_config.order": "start-first"}, False),
        ({"networks.app.encrypted": "true"}, False),
        ({"networks.app.internal": "true"}, False),
    ],
)
def test_both_ends_move_to_the_host_network_if_that_is_safe(
    overrides: dict[str, str], *, is_proposed: bool
) -> None:
    changes = propose("host_network", loads(OVERLAY, overrides=overrides), "copy")

    assert len(changes) == is_proposed
    for change in changes:
        moved = loads(OVERLAY, overrides=overrides | change.cli_overrides)
        assert {each.networks for each in moved.services.values()} == {("host",)}
        assert all(map(render, (change.title, *change.list_notes())))


@pytest.mark.parametrize(
    ("overrides", "expected"),
    [
        ({}, [{"nodes.node.nic.mtu": "9000", "networks.app.mtu": "8950"}]),
        ({"nodes.node.nic.mtu": "9000"}, [{"networks.app.mtu": "8950"}]),
        ({"fabric.mtu": "1500"}, []),
    ],
)
def test_larger_mtu_leaves_room_for_vxlan(
    overrides: dict[str, str], expected: list[dict[str, str]]
) -> None:
    changes = propose("larger_mtu", loads(OVERLAY, overrides=overrides), "copy")

    assert [each.cli_overrides for each in changes] == expected
    assert all(render(text) for each in changes for text in (each.title, *each.list_notes()))


def test_only_clients_on_the_node_get_ports_from_the_host_network() -> None:
    (change,) = propose("loopback", load(REPORTS / "localhost-connections.yaml"), "script")

    assert change.cli_overrides == {"containers.redis.networks": "[host]"}
    assert propose("loopback", loads(OVERLAY), "copy") == []


@pytest.mark.slow
def test_docker_proxy_is_named_instead_of_the_thread_that_it_fills() -> None:
    scenario = load(REPORTS / "localhost-benchmark.yaml", {"duration": "50ms"})

    summary = netsim.run(scenario, effort="quick", runs=2, failure_matrix=False).summary

    assert [each.code for each in summary.causes] == ["userland_proxy"]
    bypass = summary.recommendations[0]
    assert bypass.set["containers.redis.networks"] == "[host]"
    assert [each.status for each in bypass.after.thresholds] == ["pass"]


@pytest.mark.full
def test_docker_proxy_is_named_instead_of_the_chain_of_calls_through_it() -> None:
    scenario = load(PUBLISHED / "chatty-localhost.yaml", {"duration": "2s", "warmup": "500ms"})

    summary = netsim.run(scenario, effort="quick", runs=2, failure_matrix=False).summary

    assert [each.code for each in summary.causes] == ["userland_proxy"]
    assert summary.recommendations[0].set == {"nodes.host.userland_proxy": "false"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("encrypted", "code"), [("false", "virtual_network"), ("true", "encryption")]
)
def test_transfer_that_fills_a_core_names_the_costly_part(encrypted: str, code: str) -> None:
    scenario = loads(OVERLAY, overrides={"networks.app.encrypted": encrypted})

    summary = netsim.run(scenario, effort="quick", runs=2, failure_matrix=False).summary

    assert [each.code for each in summary.causes] == [code]
    assert render(summary.causes[0].message)
    assert not any("networks.app.encrypted" in each.set for each in summary.recommendations)


@pytest.mark.slow
def test_full_link_is_not_blamed_on_the_cpu_time_of_its_packets() -> None:
    scenario = load(REPORTS / "overlay-small-frames.yaml")

    summary = netsim.run(scenario, effort="quick", runs=2, failure_matrix=False).summary

    assert [each.code for each in summary.causes] == ["link"]
    assert summary.recommendations[0].set == {"networks.test.mtu": "8951"}


@pytest.mark.slow
def test_dropped_syns_of_reused_ports_have_a_way_around_ipvs() -> None:
    scenario = load(REPORTS / "mesh-pauses.yaml", {"duration": "4s"})
    model = build_model(scenario)
    trial = Trial(scenario, model, [simulate(scenario, model, 1, 0)])

    limit = rank_bottleneck_candidates(trial)[0]

    titles = [each.title for each in relieve(trial, limit)]
    assert limit.cause_code == "port_reuse"
    assert {"change.host_mode", "change.newer_kernel"} <= {each.code for each in titles}
    assert all(map(render, (limit.description, *titles)))


@pytest.mark.slow
def test_full_receive_queue_is_named_although_the_other_cpus_are_busy(tmp_path: Path) -> None:
    profile = tmp_path / "slow.yaml"
    profile.write_text(HostCosts(factors={"container": 19}).format_profile())
    values = {"nodes.host.profile": str(profile), "duration": "500ms", "warmup": "500ms"}
    scenario = load(PUBLISHED / "one-queue.yaml", values)
    model = build_model(scenario)

    trial = Trial(scenario, model, [simulate(scenario, model, 1, 0)])

    assert rank_bottleneck_candidates(trial)[0].cause_code == "receive_queue"


def test_udp_server_needs_no_file_for_each_sender() -> None:
    assert not open_connections_per_task(build_model(load(REPORTS / "udp-tracker.yaml")))
