"""The `network` section, against the counters of `Simulation` and against arithmetic."""

from __future__ import annotations

import pytest
from pytest import approx

import netsim
from tests.network_limits import FOLDER, LIMITS, simulate_limit


@pytest.mark.slow
@pytest.mark.parametrize("name", LIMITS)
def test_figures_equal_the_counters_of_a_simulation(name: str) -> None:
    result = simulate_limit(name)
    sim = netsim.Simulation(FOLDER / f"{name}.yaml")
    sim.run()
    network = result.network
    duration_s = result.setup.duration_s
    links = {(each.owner, each.direction): each for each in network.links if each.kind == "node"}

    counters = next(iter(sim.hosts.values())).nat.source
    for link in network.links:
        port = counters.read_link(link.link)
        assert (link.rate_bps * duration_s / 8, link.drops) == approx((port.bytes, port.drops))
    for host, nat, ipvs in zip(sim.hosts.values(), network.nat, network.ipvs, strict=True):
        pairs = [
            (links[host.name, "out"].packets_per_s, host.nic.tx_packets),
            (links[host.name, "in"].packets_per_s, host.nic.rx_packets),
            (nat.snat_packets_per_s, host.nat.snat_packets),
            (nat.dnat_packets_per_s, host.nat.dnat_packets),
            (ipvs.rate_bps / 8, host.ipvs.bytes),
            (ipvs.packets_per_s, host.ipvs.packets),
            (ipvs.connections_per_s, host.ipvs.scheduled_connections),
        ]
        for device, live in (("vxlan", host.vxlan), ("ipsec", host.ipsec)):
            own = [x for x in network.tunnels if (x.node, x.device) == (host.name, device)]
            pairs += [
                (sum(x.tx_bps for x in own) / 8, live.tx_bytes),
                (sum(x.rx_bps for x in own) / 8, live.rx_bytes),
                (sum(x.tx_packets_per_s for x in own), live.tx_packets),
                (sum(x.rx_packets_per_s for x in own), live.rx_packets),
            ]
        assert [rate * duration_s for rate, _ in pairs] == approx([count for _, count in pairs])
    assert [x.rx_drops for x in network.hosts] == [x.nic.rx_drops for x in sim.hosts.values()]


def test_users_of_a_link_add_up_to_its_traffic() -> None:
    traffic = simulate_limit("nic").table("link_traffic")
    own = traffic[traffic.link == "store-1/eth0.tx"]

    assert own.share.sum() == approx(1, abs=0.01)
    assert own.iloc[0].tolist()[1:4] == ["photos", "response", "ingress"]
    # 11.2 MB/s of photos, against a quarter of the 0.4 MB/s of web.
    assert own.share.iloc[0] == approx(11.2 / 11.3, abs=0.01)
    assert set(traffic[traffic.link == "switch/outside"].overlay) == {""}


@pytest.mark.slow
def test_traffic_between_racks_equals_that_on_their_links() -> None:
    result = simulate_limit("uplink")
    traffic = result.table("zone_traffic")
    links = result.table("links")
    traffic = traffic[traffic.source != traffic.target]

    for end, direction in (("source", "out"), ("target", "in")):
        on_links = links[(links.kind == "rack") & (links.direction == direction)]
        expected = on_links.groupby("owner").rate_bps.sum().to_dict()
        assert traffic.groupby(end).rate_bps.sum().to_dict() == approx(expected, rel=0.02)


def test_decryption_costs_what_the_host_profile_says() -> None:
    tunnels = simulate_limit("encryption").table("tunnels").set_index(["node", "device"])
    ipsec = tunnels.loc["app-1", "ipsec"]

    expected_ns = 1300 * ipsec.rx_packets_per_s + 0.4 * ipsec.rx_bps / 8
    assert ipsec.decrypt_cpus == approx(expected_ns / 1e9, rel=0.05)
    assert tunnels.loc["app-1", "vxlan"].decrypt_cpus == 0


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "node", "column"),
    [("conntrack", "edge-1", "conntrack_drops"), ("nat-ports", "egress-1", "port_drops")],
)
def test_each_failed_request_is_a_drop_at_the_full_node(name: str, node: str, column: str) -> None:
    result = simulate_limit(name)
    drops = result.table("nat").set_index("node")[column]

    # The timeout ends before a SYN is sent again. A few requests span the ends of the run.
    assert drops[drops > 0].to_dict() == {node: approx(result.workloads.failed.sum(), abs=5)}


@pytest.mark.slow
def test_calls_have_the_rate_and_errors_of_the_requests_that_make_them() -> None:
    result = simulate_limit("nat-ports")
    call = result.table("calls").set_index("callee").loc["bank"]

    assert call.rps == approx(result.workloads.offered_per_s["users"], rel=0.02)
    assert call.error_rate == approx(result.workloads.error_rate["users"], abs=0.1)
    assert "bank" in set(result.table("link_traffic").service)


@pytest.mark.slow
def test_hot_backend_is_not_averaged_away_over_runs() -> None:
    result = netsim.run(FOLDER / "hot-backend.yaml", runs=4, effort="verdict")
    api = result.table("backends").query("service == 'api'").sort_values("rps")

    assert result.bottleneck.tied
    assert api.rps.tolist() == approx([0] * 7 + [93], abs=1)
    assert result.bottleneck.resource == f"{api.node.iloc[-1]}/cpu"
    over_time = result.table("utilization_over_time").groupby("resource").utilization.mean()
    assert over_time[result.bottleneck.resource] == approx(0.93, abs=0.03)


def test_table_that_drops_packets_is_full() -> None:
    table = simulate_limit("conntrack").table("nat").set_index("node").loc["edge-1"]

    assert table.conntrack_entries == table.conntrack_max == 512


@pytest.mark.slow
def test_conntrack_entries_include_flows_that_are_never_assured() -> None:
    """Each connection through the mesh leaves two VXLAN flows for 30 s, and its own for 120 s."""
    overrides = {"start": "cold", "load.users.rate": {"constant": "20/s"}}
    result = netsim.run(netsim.load(FOLDER / "conntrack.yaml", overrides), effort="verdict")

    assert result.network.nat[0].conntrack_entries == approx(3 * 20 * 5, rel=0.05)


@pytest.mark.slow
def test_busiest_node_of_a_service_is_found_in_each_run() -> None:
    result = netsim.run(FOLDER / "hot-backend.yaml", runs=4, effort="verdict")

    assert result.services["api"].busiest_node_cpu == approx(93 * 0.01, abs=0.02)
    assert result.nodes.cpu.max() < 0.75


@pytest.mark.slow
def test_hot_backend_that_moves_between_runs_is_not_taken_for_an_overload() -> None:
    """One node is 93% busy in every run, although each node's own interval is very wide."""
    result = netsim.run(FOLDER / "hot-backend.yaml", runs=3, effort="verdict")

    assert (len(result.bottleneck.tied) > 1, result.status) == (True, "pass")
