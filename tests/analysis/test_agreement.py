"""Every command agrees with a plain run, and with arithmetic."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

import netsim
from netsim.analysis.failures.cases import list_zone_failures
from netsim.analysis.failures.screening import Screener
from netsim.network.build import build_model
from netsim.network.demand import compute_demand
from netsim.report.presentation.failure_matrix import describe_failure_matrix
from netsim.results.result import ResultData
from tests.helpers import REPO_ROOT
from tools.consistency.case import run_until_max_load

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def _use_default_options(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(shutil.copytree(REPO_ROOT / "tests/data/agreement", tmp_path / "cases"))
    monkeypatch.delenv("NETSIM_EFFORT")


def search(file: str) -> ResultData:
    return run_until_max_load(Path(file), 1)


def run_plain(file: str, load: float = 1, **values: object) -> netsim.Result:
    return netsim.run(netsim.load(file, netsim.Overrides(set=values, load=load)), effort="verdict")


@pytest.mark.full
def test_plan_has_the_verdict_of_run_at_the_current_size() -> None:
    plan = netsim.plan("uplink.yaml", min_nodes="office")
    (point,) = (each for each in plan.points if each.at == plan.summary.current)
    assert point.status == run_plain("uplink.yaml").status == "fail"


@pytest.mark.full
def test_plan_of_a_swarm_that_no_node_helps_passes_only_with_its_change() -> None:
    plan = netsim.plan("autoscale.yaml", min_nodes="node")
    assert run_plain("autoscale.yaml").status == "fail"
    assert run_plain("autoscale.yaml", **plan.set).status == "pass"


@pytest.mark.full
def test_plan_meets_the_thresholds_on_the_matrix() -> None:
    assert netsim.plan("matrix-threshold.yaml", min_nodes="worker").summary.value == 2


@pytest.mark.full
def test_peaks_at_different_times_are_not_added() -> None:
    """The total is always 65 req/s, and two CPUs serve 100."""
    result = search("two-peaks.yaml")
    assert (result.status, result.summary.load_rps) == ("pass", 65)
    assert 85 < result.summary.capacity.rps.value < 100


@pytest.mark.full
def test_peak_after_the_end_of_the_run_is_judged() -> None:
    """Noon needs three of two CPUs, and the run covers the first minute of the day."""
    result = run_plain("noon-peak.yaml")
    assert [each.metric for each in result.thresholds if each.status == "fail"] == ["peak"]
    half = run_plain("noon-peak.yaml", 0.5)
    assert half.status == "pass"
    assert (
        half.summary.peak_latency_s["p99"]
        > 1.5 * half.workload_metrics["users"].latency_s["p99"].value
    )


@pytest.mark.full
def test_sweep_judges_the_peak_of_a_day_that_is_replayed_in_a_minute() -> None:
    points = netsim.sweep("fast-day.sweep.yaml", cache=False).points
    assert [each.result for each in points] == ["fail", "pass"]


@pytest.mark.full
def test_sweep_varies_the_load() -> None:
    """The peak needs 57% of the CPUs."""
    Path("s.yaml").write_text("sweep: {scenario: growth.yaml, vary: {load: [1x, 1.8x, 80/s]}}")
    points = netsim.sweep("s.yaml", cache=False).points
    assert [each.result for each in points] == ["pass", "fail", "pass"]


@pytest.mark.full
def test_max_load_is_measured_on_a_warm_pool() -> None:
    """The link carries 3,920 responses per second."""
    assert 3200 < search("cold-pool.yaml").summary.capacity.rps.value < 3920


@pytest.mark.full
def test_autoscaler_stays_at_the_replicas_of_the_tested_load() -> None:
    """Two replicas are 70% busy with 28 req/s of 50 ms, and the rule adds none."""
    capacity = search("autoscale.yaml").summary.capacity
    assert capacity.factor.high <= 1
    assert capacity.utilization == pytest.approx(0.7, abs=0.06)


@pytest.mark.full
def test_new_replicas_get_no_connection_of_a_full_pool() -> None:
    """A replica serves 40 req/s. There are two at first, and six at most."""
    assert 65 < search("autoscale-pool.yaml").summary.capacity.rps.value <= 80
    assert run_plain("autoscale-pool.yaml", 3).status == "fail"
    assert run_plain("autoscale-pool.yaml", 4, **{"load.users.connection": "new"}).status == "pass"


def test_busiest_node_is_found_in_each_run() -> None:
    """One connection takes 88 req/s of 10 ms to one CPU, which is another one in each run."""
    result = run_plain("hot-replica.yaml", runs=10)
    assert [(x.status, x.value) for x in result.thresholds] == [
        ("fail", pytest.approx(0.88, abs=0.02))
    ] * 2
    assert len(result.bottleneck.tied) > 1


@pytest.mark.full
def test_survivors_must_have_room_in_their_conntrack_tables() -> None:
    """Each node takes 68 of the 170 connections per second."""
    plan = netsim.plan("conntrack-n1.yaml", n_plus=1)
    assert (plan.status, plan.limited_by.worst_threshold.metric) == ("fail", "limits.conntrack")
    assert netsim.plan("conntrack-n1.yaml", n_plus=1, min_nodes="node").summary.value == 4


def test_screening_counts_the_links_of_the_survivors() -> None:
    """Four NICs of 1 Gbit/s are left for 4.16 Gbit/s of payload, and 6% to 11% more of headers."""
    model = build_model(netsim.load("rack-links-large.yaml"))
    prediction = Screener(model, compute_demand(model)).predict(list_zone_failures(model)[0])
    assert prediction.overload is not None
    assert 1.06 < prediction.screening.utilization / 1.04 < 1.11


@pytest.mark.full
def test_nothing_serves_after_the_only_node_has_crashed() -> None:
    rows = netsim.run(
        "egress-ports.yaml", effort="verdict", failure_matrix=True
    ).summary.failure_matrix
    assert [(x.outcome, x.is_ongoing) for x in rows if x.kind == "node"] == [
        ("not_recovered", True)
    ]


@pytest.mark.full
def test_crash_that_takes_idle_clients_down_has_no_figures() -> None:
    idle = netsim.load("egress-ports.yaml", {"load.provider.rate": "1/s", "outside.rtt": "1ms"})
    result = netsim.run(idle, effort="verdict", failure_matrix=True)
    (row,) = (x for x in describe_failure_matrix(result).rows if x.impact.kind == "node")
    assert (row.errors_for.value, row.failed_requests.value, row.tone) == (
        "until fixed",
        "-",
        "bad",
    )


@pytest.mark.full
def test_fix_keeps_a_minimum_throughput_after_a_crash() -> None:
    """Two CPUs serve 40 req/s, and the threshold is 50."""
    fix = netsim.fix("throughput.yaml", n_plus=1)
    assert [(x.before.status, x.after.status) for x in fix.goals][-1] == ("fail", "pass")


@pytest.mark.full
def test_zero_downtime_counts_asynchronous_calls() -> None:
    fix = netsim.fix("async-update.yaml", zero_downtime=True, accept=["web"])
    assert fix.status == "pass"
    assert [each.set for each in fix.changes] == [
        {"services.orders.update_config.order": "start-first"}
    ]


@pytest.mark.full
def test_fix_waits_for_an_update_as_run_does() -> None:
    fix = netsim.fix("slow-update.yaml", zero_downtime=True, accept=["web"])
    assert (fix.status, fix.changes) == ("pass", ())


@pytest.mark.full
def test_ports_of_a_pool_do_not_grow_with_the_load() -> None:
    """The pools may take 600 of 1,000 ports. Thirty workers wait 0.52 s for each request."""
    scenario = netsim.load("pooled-nat.yaml", {"services.web.calls[0].connection": "{pool: 200}"})
    assert 45 < run_until_max_load(scenario, 1).summary.capacity.rps.low < 30 / 0.52
