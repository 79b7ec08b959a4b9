"""Which measurement sets which cost of a host, on a made-up machine with simple formulas."""

from __future__ import annotations

import math
from functools import partial
from unittest.mock import Mock, patch

import pytest
import yaml

from netsim.analysis.inputs import host_calibration
from netsim.analysis.inputs.host_calibration import HostCosts, _predict, calibrate
from netsim.importers.benchmarks import Measurement

#: The payload of a frame of 1,538 bytes.
PAYLOAD_BYTES = {"host": 1448, "overlay": 1398}
OVERLAY_PACKET_BITS = 8 * 1398

ping = partial(Measurement, "ping")
sockperf = partial(Measurement, "sockperf")


def iperf(gbps: float, busy: float, network: str = "host", **fields: object) -> Measurement:
    return Measurement("iperf3", gbps * 1e9, busy, network=network, **fields)


def predict(measurement: Measurement, costs: HostCosts, link_bps: int | None) -> float:
    """Hosts reach 20 Gbit/s in 100 us. An overlay takes 40 us more, and 1 us for each packet."""
    idle, container, data = (costs.factors.get(name, 1) for name in ("idle", "container", "data"))
    is_overlay = measurement.network == "overlay"
    if measurement.tool == "mpstat":
        return min(1, 0.2 * container)
    if measurement.tool != "iperf3":
        return 100e-6 * idle + 40e-6 * container * is_overlay
    packet_ns = 910 * data + max(0, 90 * data + (costs.tunnel_ns or 0))
    cpu_bps = OVERLAY_PACKET_BITS / packet_ns * 1e9 if is_overlay else 20e9 / data
    return min(cpu_bps, (link_bps or math.inf) * PAYLOAD_BYTES[measurement.network] / 1538)


@pytest.fixture(autouse=True)
def made_up_machine(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(host_calibration, "_predict", predict)


@pytest.mark.parametrize(
    ("measurements", "uses", "factors"),
    [
        ([ping(150e-6), ping(200e-6), ping(900e-6)], ["fitted"] * 3, {"idle": 2}),
        ([ping(200e-6), sockperf(300e-6)], ["compared", "fitted"], {"idle": 3}),
        ([ping(1.1e-3)], ["distant"], {}),
        ([ping(340e-6, network="overlay")], ["fitted"], {"idle": 3}),
        (
            [ping(200e-6), ping(320e-6, network="overlay")],
            ["fitted", "fitted"],
            {"idle": 2, "container": 3},
        ),
        (
            [ping(200e-6), ping(320e-6, network="overlay"), Measurement("mpstat", 0.8)],
            ["fitted", "compared", "fitted"],
            {"idle": 2, "container": 4},
        ),
        # A full CPU shows only that the cost is high enough to saturate it.
        ([Measurement("mpstat", 1)], ["fitted"], {"container": 0.98 / 0.2}),
        ([iperf(8, 0.61)], ["fitted"], {"data": 2.5}),
        ([iperf(8, 0.59)], ["link_limited"], {}),
        ([iperf(8, 0.9, is_one_free_flow=False)], ["not_one_flow"], {}),
        ([iperf(0.15, 0.1, option="-l 1024")], ["option"], {}),
        # The CPUs have carried at least this much.
        ([iperf(25, 0.3), iperf(40, 0.3)], ["link_limited"] * 2, {"data": 0.5}),
        ([iperf(2 * 11.184, 0.3, "overlay")], ["link_limited"], {"data": 0.5}),
    ],
)
def test_best_measurements_of_each_cost_set_its_factor(
    measurements: list[Measurement], uses: list[str], factors: dict[str, float]
) -> None:
    result = calibrate(measurements)

    assert [row.use for row in result.rows] == uses
    assert result.factors == pytest.approx(factors, rel=0.01)  # The solver stops at 0.5%.
    assert result.has_busy_wakeup == any(each.tool == "sockperf" for each in measurements)
    assert (result.is_usable, result.tunnel_ns) == (bool(factors), None)


@pytest.mark.parametrize(
    ("host", "overlay", "end", "tunnel_ns"),
    [
        # 2.796 Gbit/s are 4 us for each packet.
        (iperf(8, 0.9), iperf(2.796, 0.2, "overlay"), "decap", 4000 - 2500),
        (iperf(9.4, 0.3), iperf(2.796, 0.2, "overlay", is_sender_busier=True), "decap", 3000),
        (iperf(9.4, 0.3), iperf(2.796, 0.9, "overlay", is_sender_busier=True), "encap", 3000),
        # Both fill the link, which is possible with the usual tunnel...
        (iperf(9.4, 0.3), iperf(9.05, 0.2, "overlay"), "encap", 0),
        # ...unless a packet must take only 950 ns.
        (iperf(12.2, 0.3), iperf(11.184 / 0.95, 0.2, "overlay"), "encap", -50),
    ],
)
def test_throughput_of_an_overlay_sets_the_cost_of_its_tunnel(
    host: Measurement, overlay: Measurement, end: str, tunnel_ns: float
) -> None:
    result = calibrate([host, overlay])

    assert (result.is_usable, result.tunnel_end) == (True, end)
    assert result.tunnel_ns == pytest.approx(tunnel_ns, rel=0.03)
    assert result.rows[1].after == pytest.approx(overlay.value, rel=0.01)


@pytest.mark.parametrize(("factor", "is_usable"), [(1.17, True), (1.3, False)])
def test_overlay_that_beats_a_free_tunnel_shares_its_error_with_the_hosts(
    factor: float, *, is_usable: bool
) -> None:
    """The usual tunnel takes 90 ns of the 1,000. Each side may be missed by 10%."""
    result = calibrate([iperf(20, 0.9), iperf(factor * 11.184 / 0.91, 0.9, "overlay")])

    assert [row.is_contradicted for row in result.rows] == [False, not is_usable]
    assert result.is_usable is is_usable


@pytest.mark.parametrize(
    ("measurement", "wire_ratio"),
    [
        (iperf(3, 0.1), 1538 / 1448),
        (iperf(3, 0.1, "overlay"), 1538 / 1398),
        (iperf(3, 0.1, mss_bytes=8948), 9038 / 8948),
        (iperf(3, 0.1, mss_bytes=32768), 9038 / 8948),
    ],
)
def test_rate_of_the_link_includes_all_headers(measurement: Measurement, wire_ratio: float) -> None:
    assert calibrate([iperf(2, 0.1), measurement]).link_bps == round(3e9 * wire_ratio)


def test_row_has_the_predictions_before_and_after_the_fit() -> None:
    (row,) = calibrate([iperf(8, 0.9)]).rows

    assert (row.before, row.after) == pytest.approx((20e9, 8e9), rel=0.01)


@pytest.mark.parametrize(
    ("costs", "key", "expected_ns"),
    [
        (HostCosts(factors={"idle": 2}), "core.wake fixed", 110_000),
        (HostCosts(factors={"idle": 2}), "core.wake shallow", None),
        (HostCosts(factors={"idle": 2}, has_busy_wakeup=True), "core.wake shallow", 110_000),
        (HostCosts(factors={"container": 3}), "vxlan.decap poll", 3 * 250),
        (HostCosts(tunnel_ns=700), "geneve.decap per_packet", 700),
        (HostCosts(tunnel_ns=-50), "vxlan.encap per_packet", 90 - 50),
        (HostCosts("stock", {"data": 2}, 700, "encap"), "vxlan.encap per_packet", 2 * 90 + 700),
    ],
)
def test_profile_scales_the_costs_of_the_stock_profile(
    costs: HostCosts, key: str, expected_ns: float | None
) -> None:
    stage, field = key.split()

    assert yaml.safe_load(costs.format_profile())["stages"][stage].get(field) == expected_ns


def test_real_prediction_of_a_ping_uses_the_profile_and_the_network() -> None:
    costly = HostCosts(factors={"container": 3})

    host_s = _predict(ping(1), costly, None)
    usual_s, costly_s = (
        _predict(ping(1, network="overlay"), x, None) for x in (HostCosts(), costly)
    )

    assert 100e-6 < host_s < usual_s < costly_s < 1e-3


def test_real_prediction_of_a_throughput_is_the_median_of_its_runs() -> None:
    """A transfer of 300 Mbit takes 0.1 s at the measured rate."""
    runs = [Mock(workloads={"flow": Mock(goodput_bytes_in_period=x)}) for x in (9e6, 2e7, 3e7)]

    with patch.object(host_calibration, "_simulate", return_value=Mock(records=runs)) as simulate:
        predicted_bps = _predict(iperf(3, 0.9, "overlay", mss_bytes=3898), HostCosts(), 7 * 10**9)

    scenario = simulate.call_args.args[0].scenario
    nic = scenario.nodes["n"].nic
    assert predicted_bps == pytest.approx(8 * 2e7 / 0.1)
    assert (nic.rate, nic.mtu, scenario.networks["overlay"].mtu) == (7 * 10**9, 4000, 3950)
