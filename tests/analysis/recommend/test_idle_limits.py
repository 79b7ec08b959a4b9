"""A limit that is no busy resource is named, and its recommendation follows from it."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.analysis.capacity.bottlenecks.delays import find_delay_bottlenecks
from netsim.analysis.capacity.bottlenecks.transfers import (
    estimate_cubic_rate_bps,
    find_transfer_bottlenecks,
    list_reached_ceilings,
)
from netsim.analysis.capacity.diagnosis import Diagnosis
from netsim.analysis.capacity.root_cause import hides_overload, rank_bottleneck_candidates
from netsim.analysis.capacity.trial import Trial
from netsim.analysis.inputs.loading import loads
from netsim.analysis.recommend.patch import describe_edits
from netsim.analysis.recommend.proposals import propose_changes
from netsim.network.build import build_model
from netsim.network.flows import OVERLAY_PAYLOAD_BYTES
from netsim.report.messages import render
from netsim.results.schema.summary import Summary
from netsim.scenario.problems import ScenarioError
from netsim.simulation.run import simulate
from tests.analysis.recommend.proposals import propose
from tests.helpers import load_scenario_text

MIB = 1 << 20
LONG_PATH = """netsim: 1
duration: 5s
nodes: {vps: {nic: {rate: 1Gbit}}}
outside: {rtt: 200ms}
containers: {proxy: {node: vps-1, ports: ["443:443"]}}
load: {download: {from: proxy, to: outside, bulk: 2GiB}}
thresholds: [download.goodput > 200Mbit]
"""
SLOW_CLIENT = {
    "outside.rate": "1Mbit",
    "load.download.from": "outside",
    "load.download.to": "vps-1:443",
}
LOOKUPS = """netsim: 1
duration: 3s
nodes: {host: {cores: 1}}
networks: {app: {driver: bridge}}
external: {directory: {rtt: 1ms, response_time: 5ms}}
containers:
  web:
    node: host-1
    networks: [app]
    ports: ["80:80"]
    work: {cpu: 20ms, workers: 100}
    calls: [{to: directory, connection: new}]
load: {users: {from: outside, to: "host-1:80", rate: {constant: 5/s}}}
thresholds: [users.latency.p50 < 500ms]
"""
CHATTY = {
    "containers.web.calls[0].count": "30",
    "external.directory.response_time": "20ms",
    "load.users.rate": "{constant: 2/s}",
    "warmup": "0s",
}
PEERS = """netsim: 1
duration: 2s
nodes: {host: {cores: 1}}
networks: {lan: {driver: bridge}}
containers: {peer: {node: host-1, count: 40, networks: [lan], work: {cpu: 10ms}}}
load: {gossip: {from: peer, to: peer, rate: 20/s, connection: {pool: 100}}}
"""
SLOW_HANDLER = """netsim: 1
nodes: {host: {}}
containers: {web: {node: host-1, ports: ["80:80"], software: %s, work: {io_wait: 40s}}}
load: {users: {from: outside, to: "host-1:80", rate: 1/s, timeout: 100s}}
"""
ONE_WORKER = """netsim: 1
duration: 60s
nodes: {box: {role: manager}}
services:
  web:
    ports: ["80:80"]
    image: {startup_time: 20s}
    healthcheck: {interval: 1s, timeout: 200ms, retries: 1, start_period: 1m}
    work: {io_wait: 500ms, workers: 1}
load: {users: {from: outside, to: "web:80", rate: 1/s, timeout: 2s}}
"""
TWO_SITES = """netsim: 1
nodes: {near: {role: manager, labels: {site: near}}, far: {labels: {site: far}}}
fabric: {wan: {latency: 50ms, rate: 1Gbit}}
services:
  web: {ports: ["80:80"], placement: {constraints: [node.labels.site == near]}, calls: [{to: back}]}
  back: {placement: {constraints: [node.labels.site == far]}}
load: {users: {from: outside, to: "web:80", rate: 1/s}}
"""


def measure(text: str, overrides: dict[str, str]) -> Trial:
    scenario = loads(text, overrides=overrides)
    model = build_model(scenario)
    return Trial(scenario, model, [simulate(scenario, model, 1, 0)])


def answer(text: str, overrides: dict[str, str]) -> Summary:
    scenario = loads(text, overrides=overrides)
    return netsim.run(scenario, effort="quick", runs=2, failure_matrix=False).summary


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["fast", "flow"])
@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("outside.sysctls", "{tcp_rmem_max: 200kB}"),
        ("nodes.vps.sysctls", "{tcp_wmem_max: 120000}"),
        ("containers.proxy.sysctls", "{net.ipv4.tcp_wmem: 4096 16384 120000}"),
    ],
)
def test_each_buffer_sets_the_data_per_round_trip(key: str, value: str, engine: str) -> None:
    scenario = loads(LONG_PATH, overrides={key: value, "duration": "20s"})

    result = netsim.run(scenario, effort="verdict", runs=1, engine=engine)

    # The handshake and slow start take about four of the 100 round trips.
    assert result.thresholds[0].value == pytest.approx(8 * 100e3 / 0.2, rel=0.06)


@pytest.mark.parametrize("value", ["1KiB", "2GiB", "true", "much"])
def test_buffer_outside_the_range_of_the_kernel_is_refused(value: str) -> None:
    with pytest.raises(ScenarioError):
        loads(LONG_PATH, overrides={"outside.sysctls.tcp_rmem_max": value})


def test_profile_takes_a_buffer_with_a_unit(tmp_path: Path) -> None:
    (tmp_path / "far.yaml").write_text("name: far\nbase: stock\nkernel: {tcp_wmem_max: 32MiB}\n")

    scenario = load_scenario_text(LONG_PATH, tmp_path, {"nodes.vps.profile": "far.yaml"})

    assert build_model(scenario).get_namespace_settings("proxy")["tcp_wmem_max"] == 32 * MIB


def test_buffer_of_a_stack_file_is_read_and_patched(tmp_path: Path) -> None:
    service = "{image: app, ports: ['80:80'], sysctls: {net.ipv4.tcp_wmem: 4096 16384 524288}}"
    (tmp_path / "stack.yml").write_text(f"services:\n  web: {service}\n")
    scenario = netsim.load(tmp_path / "stack.yml")

    change = next(propose_changes(Diagnosis(scenario, "tcp_buffers", "web")))

    assert "4096 16384 1048576" in describe_edits(scenario, change)["diff"]
    assert not scenario.not_modeled


@pytest.mark.parametrize(
    ("loss", "rtt_s", "packets"), [(1e-2, 0.1, 12), (1e-4, 0.1, 187), (1e-4, 0.01, 120)]
)
def test_rate_with_losses_is_that_of_rfc_9438(loss: float, rtt_s: float, packets: int) -> None:
    rate_bps = estimate_cubic_rate_bps(loss, rtt_s)

    assert round(rate_bps * rtt_s / 8 / OVERLAY_PAYLOAD_BYTES) == packets


@pytest.mark.parametrize(
    ("overrides", "codes"),
    [
        ({}, ["tcp_buffers"]),
        ({"outside.loss": "1%"}, ["packet_loss"]),
        ({"outside.rate": "5Mbit"}, ["tcp_buffers"]),
        (SLOW_CLIENT, ["client_link"]),
        ({"nodes.vps.nic.flow_rate": "5Mbit"}, ["flow_rate"]),
        ({"nodes.vps.nic.rate": "5Mbit"}, []),
        ({"thresholds": "[download.goodput > 1Mbit]"}, []),
    ],
)
def test_slow_transfer_has_its_lowest_ceiling(overrides: dict[str, str], codes: list[str]) -> None:
    found = list(find_transfer_bottlenecks(measure(LONG_PATH, overrides)))

    assert [each.cause_code for each in found] == codes
    assert all(render(each.description) for each in found)


@pytest.mark.parametrize(
    ("overrides", "codes"),
    [
        ({}, []),
        ({"nodes.host.resolver.latency": "1s"}, ["dns"]),
        (CHATTY, ["external", "round_trips"]),
        ({"containers.web.work.io_wait": "1s"}, ["external", "service_time"]),
        ({"outside.rtt": "600ms"}, ["external", "client_rtt"]),
    ],
)
def test_largest_delay_has_its_settings(overrides: dict[str, str], codes: list[str]) -> None:
    found = list(find_delay_bottlenecks(measure(LOOKUPS, overrides)))

    assert [each.cause_code for each in found] == codes
    assert all(render(each.description) for each in found)


@pytest.mark.parametrize("program", ["bun", "gunicorn"])
def test_server_that_ends_its_requests_gets_more_time(program: str) -> None:
    scenario = loads(SLOW_HANDLER % program)

    change = next(propose_changes(Diagnosis(scenario, "timeout", "web")))

    assert change.title.code == "change.server_timeout"
    assert (
        scenario.load["users"].timeout < change.apply_to(scenario).load["users"].timeout == 100e12
    )


@pytest.mark.parametrize(
    ("resource", "key"),
    [
        ("host-1/eth0.tx", "nodes.host.nic.rate"),
        ("switch/host-1", "nodes.host.nic.rate"),
        ("host-1/cpu", "nodes.host.cores"),
        ("web/workers", "containers.web.work.workers"),
    ],
)
def test_calculated_overload_has_the_proposals_of_its_resource(resource: str, key: str) -> None:
    changes = propose_changes(Diagnosis(loads(LOOKUPS), "overload", resource))

    assert any(key in each.cli_overrides for each in changes)


@pytest.mark.slow
def test_long_path_gets_larger_buffers_at_both_ends() -> None:
    summary = answer(LONG_PATH, {})

    (cause,) = summary.causes
    assert (cause.code, cause.message.params["window_bytes"]) == ("tcp_buffers", 3 * MIB)
    assert set(summary.recommendations[0].set) == {
        "outside.sysctls.tcp_rmem_max",
        "containers.proxy.sysctls.tcp_wmem_max",
    }


@pytest.mark.full
def test_slow_resolver_is_the_bottleneck() -> None:
    summary = answer(LOOKUPS, {"nodes.host.resolver.latency": "1s"})

    assert summary.capacity.cause.code == "dns"
    assert list(summary.recommendations[0].set) == ["nodes.host.resolver.latency"]


@pytest.mark.full
def test_full_neighbor_table_gets_the_fix_of_its_finding() -> None:
    """40 containers need 1,560 entries, which would fill 76% of 2,048."""
    assert answer(PEERS, {}).recommendations[0].set == {"nodes.host.sysctls.gc_thresh3": "4096"}


@pytest.mark.parametrize(
    ("overrides", "codes"),
    [
        (SLOW_CLIENT, ["client_link"]),
        ({"outside.sysctls.tcp_rmem_max": "200kB"}, ["tcp_buffers"]),
        ({"duration": "1500ms"}, []),  # It is still in slow start.
    ],
)
def test_only_a_reached_ceiling_needs_no_proof(overrides: dict[str, str], codes: list[str]) -> None:
    assert [each.code for each in list_reached_ceilings(measure(LONG_PATH, overrides))] == codes


@pytest.mark.slow
def test_verdict_alone_names_the_limit_of_a_transfer() -> None:
    result = netsim.run(loads(LONG_PATH, overrides={"duration": "20s"}), effort="verdict", runs=1)

    assert [each.code for each in result.summary.causes] == ["tcp_buffers"]


@pytest.mark.parametrize(("rate", "is_overloaded"), [("1/s", False), ("3/s", True)])
def test_health_check_is_no_suspect_in_an_overload(rate: str, *, is_overloaded: bool) -> None:
    trial = measure(ONE_WORKER, {"load.users.rate": rate})

    codes = [each.cause_code for each in rank_bottleneck_candidates(trial)]

    assert "health_check" in [each.cause_code for each in trial.bottleneck_candidates]
    assert codes[0] == ("workers" if is_overloaded else "health_check")
    assert ("health_check" not in codes) == is_overloaded


@pytest.mark.parametrize(
    ("overrides", "moved"), [({}, "back"), ({"services.back.software": "postgres"}, "web")]
)
def test_end_with_fewer_ties_changes_its_site(overrides: dict[str, str], moved: str) -> None:
    (change,) = propose("same_site", loads(TWO_SITES, overrides=overrides), "")

    assert list(change.cli_overrides) == [f"services.{moved}.placement.constraints"]


@pytest.mark.full
def test_bridge_that_loses_broadcasts_gets_a_longer_backlog() -> None:
    given = {"containers.peer.count": "20", "nodes.host.sysctls.netdev_max_backlog": "10"}

    fix = answer(PEERS, given).recommendations[0]

    assert fix.set == {"nodes.host.sysctls.netdev_max_backlog": "32"}
    assert netsim.run(loads(PEERS, overrides=given | fix.set), effort="verdict").status == "pass"


@pytest.mark.parametrize(("rate", "codes"), [("1/s", set()), ("3/s", {"health_check", "timeout"})])
def test_reactions_to_a_queue_yield_to_an_overload(rate: str, codes: set[str]) -> None:
    trial = measure(ONE_WORKER, {"load.users.rate": rate, "load.users.timeout": "600ms"})

    assert {x.cause_code for x in trial.bottleneck_candidates if hides_overload(trial, x)} == codes
