"""The limit that IPsec's sequence numbers put on the packets between two nodes."""

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.demand import compute_demand
from netsim.scenario.load_factor import scale_scenario_load
from netsim.scenario.peaks import hold_peak, list_peaks
from tests.network.limits.helpers import find_limit, find_limits

MAX_PACKETS_PER_S = 2**32 / (12 * 3600)
#: Arguments: the keys of the call, and the workloads. Each response has 100 packets of 1,372 bytes.
PAIR = """duration: 1s
warmup: 1s
nodes: {app: {role: manager, cores: 16}, data: {cores: 16}}
networks: {a: {encrypted: true}, b: {encrypted: true}}
services:
  api:
    networks: [a, b]
    ports: [{published: 80, target: 80, mode: host}]
    placement: {constraints: [node.role == manager]}
    calls: [{to: store, response_size: 137200B, %s}]
  store: {networks: [a], placement: {constraints: [node.role == worker]}}
  files: {networks: [b], placement: {constraints: [node.role == worker]}}
load: {%s}
"""
USERS = "users: {from: outside, to: 'api:80', rate: {constant: %s}}"
DAY = "[[0h, 2000/s], [%dh, 2000/s], [%dh, 0/s], [24h, 0/s]]"


def count(load, call=""):
    return find_limit(PAIR % (call, load), "ipsec-packets").used


def test_report_names_the_pair_and_the_time_until_it_stops():
    limit = find_limit(PAIR % ("", USERS % "2000/s"), "ipsec-packets")

    assert (limit.where, limit.used, limit.status) == ("data-1 -> app-1", 200_000, "risk")
    assert limit.detail.params["until_s"] == round(2**32 / 200_000)


def test_encrypted_networks_of_a_pair_add_up():
    files = (
        "files: {from: api, to: files, rate: 50/s, response_size: 137200B, connection: {pool: 1}}"
    )

    assert count(f"{USERS % '100/s'}, {files}") == 15_000


def test_traffic_within_a_node_or_in_the_clear_does_not_count():
    text = PAIR % ("", USERS % "2000/s")

    assert not find_limits(text.replace("== worker", "== manager"), "ipsec-packets")
    assert not find_limits(text.replace("a: {encrypted: true}", "a: {}"), "ipsec-packets")


def test_more_nodes_share_the_packets():
    text = PAIR % ("", USERS % "2000/s")
    text = text.replace("data: {", "data: {count: 4, ").replace("store: {", "store: {replicas: 4, ")

    assert find_limit(text, "ipsec-packets").used == 50_000


@pytest.mark.parametrize(
    ("rate", "mean_per_s"),
    [("[[0s, 0/s], [60s, 2000/s]]", 1000), (DAY % (3, 3), 500), (DAY % (12, 12), 2000)],
)
def test_profile_counts_with_its_busiest_twelve_hours_also_at_a_held_peak(rate, mean_per_s):
    scenario = loads("netsim: 1\n" + PAIR % ("", USERS % rate))
    held = scale_scenario_load(hold_peak(scenario, list_peaks(scenario)[0]), 2)

    resources = compute_demand(build_model(held)).resources

    assert count(USERS % rate) == pytest.approx(100 * mean_per_s)
    (ipsec,) = (each for each in resources if each.kind == "ipsec_packets")
    assert ipsec.utilization == pytest.approx(200 * mean_per_s / MAX_PACKETS_PER_S, rel=1e-4)


def test_peaks_twelve_hours_apart_are_not_added():
    night = "[[0h, 0/s], [12h, 0/s], [12h, 2000/s], [24h, 2000/s]]"
    jobs = f"jobs: {{from: outside, to: 'api:80', rate: {{constant: {night}}}}}"

    assert count(f"{USERS % (DAY % (12, 12))}, {jobs}") == pytest.approx(200_000)


def test_limit_bounds_the_max_load():
    model = build_model(loads("netsim: 1\n" + PAIR % ("", USERS % "100/s")))

    demand = compute_demand(model)

    assert demand.limiting[0].name == "data-1 -> app-1/ipsec_packets"
    assert demand.max_load_factor == pytest.approx(MAX_PACKETS_PER_S / 10_000, rel=1e-4)


@pytest.mark.slow
@pytest.mark.parametrize("call", ["", "connection: new"])
def test_calculated_packets_are_those_of_the_simulated_tunnel(call):
    load = USERS % "200/s"
    simulation = netsim.Simulation(loads("netsim: 1\n" + PAIR % (call, load)))
    tunnel = simulation.hosts["data-1"].ipsec

    simulation.env.run(until=1)

    # The calculation has the fewest ACKs possible, and a request can be under way at either end.
    assert count(load, call) == pytest.approx(tunnel.tx_packets, rel=0.03)
