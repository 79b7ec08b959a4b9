"""`netsim calibrate`, on real output of iperf3, sockperf and ping."""

from __future__ import annotations

import json
from pathlib import Path
from statistics import median

import pytest

import netsim
from netsim.analysis.inputs.host_calibration import calibrate
from netsim.importers.benchmarks import Measurement, read_measurements
from netsim.network.build import build_model
from netsim.scenario.problems import ScenarioError
from tests.cli.helpers import invoke
from tests.helpers import REPO_ROOT, load_scenario_text
from validation.kernel_lab import host_costs, tunnel_costs

#: Measured through token buckets of 50 Mbit/s out and 20 Mbit/s back.
FILES = REPO_ROOT / "tests/data/benchmark_output"
REPORTS = REPO_ROOT / "tests/data/host_reports"


@pytest.mark.full
@pytest.mark.parametrize(
    ("name", "value", "use"),
    [
        ("iperf3-3.22-tcp.json", 47.2e6, "link_limited"),
        ("iperf3-3.22-stream.jsonl", 47.2e6, "link_limited"),
        ("iperf3-3.22-reverse.json", 18.9e6, "link_limited"),
        ("iperf3-3.22-bidir.json", 38.2e6, "not_one_flow"),
        ("iperf3-3.22-udp-cut.json", 4e6, "not_one_flow"),
        ("sockperf-ping-pong.txt", 8.2e-3, "distant"),
        ("ping-loss.txt", 56e-6, "fitted"),
    ],
)
def test_only_a_measurement_of_the_hosts_is_fitted(
    name: str, value: float, use: str, tmp_path: Path
) -> None:
    result = invoke(f"calibrate '{FILES / name}' --format json -o '{tmp_path}/host.yaml'")
    (row,) = json.loads(result.stdout)["rows"]
    assert row["measurement"]["value"] == pytest.approx(value, rel=0.02)
    assert row["use"] == use
    assert result.exit_code == (0 if use == "fitted" else 98)
    assert (tmp_path / "host.yaml").exists() == (use == "fitted")


def test_all_failed_truncated_and_unknown_files_are_refused_at_once(tmp_path: Path) -> None:
    codes = {
        FILES / "iperf3-3.12-refused.json": "FAILED_RUN",
        FILES / "ping-unreachable.txt": "FAILED_RUN",
        FILES / "iperf-2.2.1-udp.txt": "UNKNOWN_FORMAT",
    }
    for name in (
        "iperf3-3.22-tcp.json",
        "iperf3-3.22-stream.jsonl",
        "sockperf-ping-pong.txt",
        "ping-loss.txt",
    ):
        (tmp_path / name).write_text("\n".join((FILES / name).read_text().splitlines()[:-1]))
        codes[tmp_path / name] = "TRUNCATED"
    with pytest.raises(ScenarioError) as error:
        read_measurements({"host": list(map(str, codes))})
    assert {Path(each.file): each.code for each in error.value.problems} == codes


@pytest.mark.slow
def test_overlay_that_is_faster_than_its_hosts_sets_no_factor() -> None:
    result = calibrate([Measurement("ping", 2e-4), Measurement("ping", 1e-4, network="overlay")])
    assert [row.use for row in result.rows] == ["fitted", "out_of_range"]
    assert list(result.factors) == ["idle"]


def test_commands_are_printed_without_files() -> None:
    assert "iperf3 -c" in invoke("calibrate").stdout


@pytest.mark.full
def test_written_profile_reproduces_its_measurements_in_a_run(tmp_path: Path) -> None:
    files = [str(host_costs.RECORDING / f"{x}.txt") for x in ("host-64", "host-bulk", "overlay-64")]
    invoke("calibrate '{}' '{}' --overlay '{}' -o '{}'".format(*files, tmp_path / "host.yaml"))
    for each in read_measurements({"": files}):
        predicted = host_costs.predict(Path(each.file).stem, (tmp_path / "host.yaml").read_text())
        assert predicted == pytest.approx(each.value, rel=0.1)


@pytest.mark.full
def test_three_quarters_of_other_figures_are_within_a_factor_of_1_5() -> None:
    ratios = host_costs.compare().values()
    assert sum(1 / 1.5 <= ratio <= 1.5 for ratio in ratios) >= 0.75 * len(ratios)


def test_profile_keeps_the_cpu_model_for_the_fields_that_it_omits(tmp_path: Path) -> None:
    (tmp_path / "own.yaml").write_text("base: stock\nstages: {nic.rx: {fixed: 2000}}")
    text = """netsim: 1
nodes:
  fast: {role: manager}
  slow: {cpu_model: cortex-a72}
  own: {cpu_model: cortex-a72, profile: own.yaml}
"""
    nodes = build_model(load_scenario_text(text, tmp_path)).nodes.values()
    fast, slow, own = (node.profile.cost("nic.rx") for node in nodes)
    assert own.fixed_ps == 2_000_000
    assert own.per_packet_ps == slow.per_packet_ps > fast.per_packet_ps


def test_ping_of_a_host_named_after_another_tool_is_read(tmp_path: Path) -> None:
    file = tmp_path / "ping.txt"
    file.write_text((FILES / "ping-loss.txt").read_text().replace("10.2.0.2", "sockperf-1"))

    (measurement,) = read_measurements({"host": [str(file)]})

    assert (measurement.tool, measurement.value) == ("ping", pytest.approx(56e-6))


def measure_pair(host_bps: float, host_busy: float, share: float) -> list[Measurement]:
    overlay = Measurement("iperf3", share * host_bps, 0.25, mss_bytes=1398, network="overlay")
    return [Measurement("iperf3", host_bps, host_busy, mss_bytes=1448), overlay]


@pytest.mark.full
@pytest.mark.parametrize("share", [0.1, 0.5, 0.9, 1.0])
@pytest.mark.parametrize(("host_bps", "host_busy"), [(9.19e9, 0.4), (7e9, 0.95), (0.94e9, 0.1)])
def test_host_and_overlay_are_both_reproduced(
    host_bps: float, host_busy: float, share: float
) -> None:
    result = calibrate(measure_pair(host_bps, host_busy, share))

    assert result.is_usable
    assert [row.after for row in result.rows] == pytest.approx(
        [host_bps, share * host_bps], rel=0.1
    )


@pytest.mark.slow
def test_slow_overlay_changes_only_the_tunnel() -> None:
    result = calibrate(measure_pair(9.19e9, 0.4, 1.49 / 9.19))

    assert [row.use for row in result.rows] == ["link_limited", "fitted"]
    assert result.factors == {}
    # 1,398 bytes at 1.49 Gbit/s take 7.5 us, of which the other stages need less than 2 us.
    assert 5500 < result.tunnel_ns < 7500


@pytest.mark.full
def test_calibrated_slow_overlay_is_named_and_avoided_by_leaving_it(tmp_path: Path) -> None:
    profile = tmp_path / "host.yaml"
    profile.write_text(calibrate(measure_pair(9.19e9, 0.4, 1.49 / 9.19)).format_profile())
    scenario = netsim.load(REPORTS / "slow-overlay.yaml", {"nodes.host.profile": str(profile)})

    result = netsim.run(scenario, effort="quick", runs=2, failure_matrix=False)

    speeds_bps = [result.workload_metrics[name].speed_bps.value for name in ("direct", "overlay")]
    assert speeds_bps == pytest.approx([9.19e9, 1.49e9], rel=0.1)
    assert [each.code for each in result.summary.causes] == ["virtual_network"]
    assert result.summary.recommendations[0].set == {
        "containers.a.networks": "[host]",
        "containers.b.networks": "[host]",
    }


@pytest.mark.full
def test_tunnel_fitted_to_one_flow_predicts_more_flows_and_other_mtus() -> None:
    """The rounds of a recorded figure differ by up to a factor of 1.5, so 25% is within them."""
    host, overlay = (str(tunnel_costs.RECORDING / f"{x}.json") for x in tunnel_costs.FIGURES[:2])
    figures = json.loads((tunnel_costs.RECORDING / "figures.json").read_text())

    costs = calibrate(read_measurements({"host": [host], "overlay": [overlay]}))

    predicted = {name: tunnel_costs.predict(name, costs) for name in figures}
    assert predicted == pytest.approx({name: median(x) for name, x in figures.items()}, rel=0.25)


@pytest.mark.full
def test_overlay_that_is_far_faster_than_its_busy_hosts_gives_no_profile() -> None:
    assert not calibrate(measure_pair(5e9, 0.95, 2)).is_usable


def test_stream_of_events_may_end_with_the_whole_document(tmp_path: Path) -> None:
    stream, whole = (FILES / f"iperf3-3.22-{name}" for name in ("stream.jsonl", "tcp.json"))
    (tmp_path / "full.json").write_text(stream.read_text() + whole.read_text())

    full, plain = read_measurements({"host": [str(tmp_path / "full.json"), str(stream)]})

    assert full.value == plain.value


@pytest.mark.parametrize("value", ["85%", "shop.yaml=85", "shop.yaml=0%", "shop.yaml=120%", "=85%"])
def test_softirq_needs_a_scenario_and_a_share(value: str) -> None:
    assert invoke(f"calibrate --softirq {value}").exit_code == 2


@pytest.mark.full
def test_full_receive_queue_is_reproduced_and_solved(tmp_path: Path) -> None:
    file, profile = REPORTS / "one-queue.yaml", tmp_path / "host.yaml"
    assert invoke(f"calibrate --softirq '{file}=100%' -o '{profile}'").exit_code == 0
    values = {"nodes.host.profile": str(profile), "duration": "2s", "warmup": "1s"}

    result = netsim.run(netsim.load(file, values), effort="quick", runs=2, failure_matrix=False)

    assert result.status == "fail"
    assert result.to_dict()["bottleneck"]["resource"] == "host-1/eth0.rx0"
    assert result.summary.recommendations[0].set == {"nodes.host.nic.rx_queues": "8"}


@pytest.mark.slow
def test_softirq_time_without_a_bridge_gives_no_profile(tmp_path: Path) -> None:
    (tmp_path / "plain.yaml").write_text("""netsim: 1
duration: 1s
nodes: {host: {}}
containers: {app: {node: host-1, networks: [host]}}
load: {users: {from: outside, to: app, rate: 100/s}}
""")

    result = calibrate([Measurement("mpstat", 0.5, file=str(tmp_path / "plain.yaml"))])

    assert [row.use for row in result.rows] == ["out_of_range"]
    assert not result.is_usable
