"""The ranges of network-bound results agree with simulations of a faster and a slower stack."""

from __future__ import annotations

import json
from dataclasses import replace
from statistics import median

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.linux.host_profile import load_profile
from netsim.report.presentation.capacity import list_network_uncertainty_notes
from netsim.results.metrics.cost_range import load_network_stack_uncertainty
from netsim.results.metrics.workloads import compute_workload_metrics
from netsim.results.schema.workloads import WorkloadMetrics
from tests.helpers import simulate_data_plane
from validation.hosts.fit import ENDPOINTS_BY_PATH, LAB_DATA_DIR, SCENARIO_TEMPLATE

SCENARIO = """netsim: 1
duration: 50ms
warmup: 20ms
runs: 1
nodes:
  n: {count: 2, role: manager, cores: 4, profile: tuned, nic: {rate: NIC}}
networks: {net: {driver: overlay, attachable: true}}
containers:
  client: {node: n-1, networks: [net]}
  server: {node: n-2, networks: [net], work: {cpu: CPU}}
load:
  x: {from: client, to: server, dns: {once: true}, LOAD}
"""
PING_PONG = "users: 1, request_size: 64B, response_size: 64B, connection: {pool: 1}"
SCALED_FIELDS = (
    "fixed_ps",
    "per_packet_ps",
    "per_byte_fs",
    "cold_start_ps",
    "split_write_ps",
    "full_after_idle_ps",
    "shallow_wakeup_ps",
    "message_ps",
)


def format_scenario(load: str, nic: str = "100Gbit", cpu: str = "2us") -> str:
    return SCENARIO.replace("LOAD", load).replace("NIC", nic).replace("CPU", cpu)


def run(text: str) -> netsim.Result:
    return netsim.run(loads(text), effort="verdict", engine="fast")


def simulate_with_scaled_stages(text: str, factor: float) -> WorkloadMetrics:
    """Simulate with every stage cost multiplied by `factor`, which the range only estimates."""
    scenario = loads(text)
    profile = load_profile("tuned")
    stages = {
        name: replace(cost, **{key: round(getattr(cost, key) * factor) for key in SCALED_FIELDS})
        for name, cost in profile.stages.items()
    }
    model = build_model(scenario)
    scaled = replace(profile, stages=stages)
    for node in model.nodes.values():
        object.__setattr__(node, "profile", scaled)
    record = simulate_data_plane(scenario, model, 1, 0)
    return compute_workload_metrics("x", scenario.load["x"], [record])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("load", "nic"),
    [
        (PING_PONG, "100Gbit"),
        (PING_PONG + ", think_time: 50us", "100Gbit"),
        ("rate: {constant: 2000/s}, connection: {pool: 1}", "100Gbit"),
        ("bulk: 10GB", "100Gbit"),
        ("bulk: 10GB", "1Gbit"),
    ],
)
def test_range_matches_simulations_with_scaled_stage_costs(load: str, nic: str) -> None:
    """The estimate is linear in the costs, and the simulation is not quite, hence 10%."""
    text = format_scenario(load, nic)
    spread = load_network_stack_uncertainty()

    x = run(text).workload_metrics["x"]

    fast, slow = (simulate_with_scaled_stages(text, f) for f in (1 / spread.faster, spread.slower))
    assert x.goodput_range_bps is not None
    assert [x.goodput_range_bps.low, x.goodput_range_bps.high] == pytest.approx(
        [slow.goodput_bps.value, fast.goodput_bps.value], rel=0.1
    )
    if "bulk" not in load:
        assert [x.latency_range_s["p50"].low, x.latency_range_s["p50"].high] == pytest.approx(
            [fast.latency_s["p50"].value, slow.latency_s["p50"].value], rel=0.1
        )


@pytest.mark.slow
def test_transfer_that_ends_early_has_the_range_of_one_that_lasts() -> None:
    """Its CPU is full while it runs, although the mean over the whole duration is low."""
    early, lasting = (
        run(format_scenario(f"bulk: {size}")).workload_metrics["x"] for size in ("20MB", "10GB")
    )

    early_span, lasting_span = (
        each.goodput_range_bps.high / each.goodput_range_bps.low for each in (early, lasting)
    )
    assert early_span == pytest.approx(lasting_span, rel=0.1)
    assert early_span > 1.5


@pytest.mark.sample(every=2)
@pytest.mark.parametrize(
    ("text", "note_count"),
    [
        (format_scenario(PING_PONG), 1),
        (format_scenario("bulk: 10GB"), 1),
        (format_scenario(PING_PONG, cpu="1ms"), 0),
        (format_scenario("bulk: 10GB", nic="1Gbit"), 0),
    ],
    ids=["small messages", "fast link", "busy server", "slow link"],
)
def test_report_shows_the_range_only_if_the_stack_matters(text: str, note_count: int) -> None:
    assert len(list(list_network_uncertainty_notes(run(text)))) == note_count


@pytest.mark.slow
@pytest.mark.parametrize("path", ENDPOINTS_BY_PATH)
def test_p99_range_contains_the_tail_measured_on_another_machine(path: str) -> None:
    """The tail factor comes from another machine. The point prediction is over 40% too low."""
    source, target = ENDPOINTS_BY_PATH[path]
    load = f"load: {{x: {{from: {source}, to: {target}, dns: {{once: true}}, {PING_PONG}}}}}\n"
    measured = json.loads((LAB_DATA_DIR / "paths.json").read_text())["paths"][path]

    p99 = run(SCENARIO_TEMPLATE % "lab" + load).workload_metrics["x"].latency_range_s["p99"]

    assert p99.low < median(measured["rtt_p99_us"]) / 1e6 < p99.high


def test_tail_factor_is_the_median_of_the_recording() -> None:
    paths = json.loads((LAB_DATA_DIR / "tail_latency.json").read_text())["paths"].values()

    ratios = [median(each["p99_us"]) / median(each["p50_us"]) for each in paths]

    assert load_network_stack_uncertainty().tail == pytest.approx(median(ratios), abs=0.05)
