"""The availability against arithmetic, and against long runs with random failures."""

from __future__ import annotations

from typing import Any

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.results.impact.outcome import measure_client_impact
from netsim.scenario.problems import ScenarioError
from netsim.simulation.run import simulate
from tests.analysis.failures.scenarios import PINNED_DB, SHOP

PAYMENTS = {
    "external": "{payments: {response_time: 10ms}}",
    "services.db.calls": "[{to: payments, share: 50%, timeout: 200ms}]",
}
RATES = "{node: {mtbf: 365d, mttr: 10h}, external: {mtbf: 100d, mttr: 2h}}"


def run_shop(values: dict[str, str], **options: Any) -> netsim.Result:
    return netsim.run(loads(SHOP, overrides=values), **options)


@pytest.mark.full
def test_outages_without_recovery_last_until_the_repair() -> None:
    limits = "[users.availability > 99.8%, users.availability > 99.9%]"
    values = PINNED_DB | PAYMENTS | {"availability": RATES, "thresholds": limits}

    result = run_shop(values, failure_matrix=True)

    found = result.summary.availability["users"]
    lasting = {x.target: x.unavailability for x in found.events if x.lasts_until_repair}
    assert lasting == pytest.approx({"worker-1": 10 / 8770, "payments": 1 / 2402}, rel=0.1)
    assert 1 - found.value == pytest.approx(sum(lasting.values()), rel=0.01)
    assert sum(x.per_year for x in found.events if x.kind == "node") == pytest.approx(6, rel=0.01)
    assert found.kinds_without_rate == ("drain", "update")
    assert [each.status for each in result.thresholds if not each.implicit] == ["pass", "fail"]


@pytest.mark.full
def test_pinned_service_is_down_for_as_long_as_its_node_is_drained() -> None:
    given, assumed = (
        run_shop(PINNED_DB | {"availability": f"{{drain: {rate}}}"}, failure_matrix=True)
        for rate in ("{every: 30d, mttr: 10m}", "{every: 30d}")
    )

    (drain,) = given.summary.availability["users"].events
    assert drain.downtime_s == pytest.approx(600)
    assert given.summary.availability["users"].caveat is None
    assert assumed.summary.availability["users"].caveat.code == "matrix.drain_wait"


@pytest.mark.full
@pytest.mark.parametrize(
    "call",
    ["timeout: 10s, retries: {max: 3}", "timeout: 60s, share: 20%"],
    ids=["retries", "workers"],
)
def test_hang_lasts_until_its_callers_have_given_up(call: str) -> None:
    """Either each request calls in vain, or 2 calls/s of 60 s each need more than 50 workers."""
    text = f"""
    netsim: 1
    duration: 5s
    runs: 1
    nodes: {{node: {{role: manager}}}}
    external: {{pay: {{}}}}
    services:
      web: {{ports: ["80:80"], work: {{workers: 50}}, calls: [{{to: pay, {call}}}]}}
    load: {{users: {{from: outside, to: "web:80", rate: 10/s, connection: new, timeout: 45s}}}}
    availability: {{external: {{mtbf: 30d, mttr: 1h}}}}
    """

    (event,) = netsim.run(loads(text), failure_matrix=True).summary.availability["users"].events

    assert 1800 < event.downtime_s < 3700


@pytest.mark.full
@pytest.mark.parametrize(
    ("values", "run_count"),
    [
        (PINNED_DB, 16),
        ({"services.db.image.startup_time": "20s"}, 32),  # 16 runs have a standard error of 10%.
        ({"services.db.mode": "global", "services.web.replicas": "6"}, 16),
    ],
    ids=["pinned", "movable", "replicated"],
)
def test_unavailability_agrees_with_random_failures(values: dict[str, str], run_count: int) -> None:
    values = values | {"load.users.rate": "4/s", "runs": "10"}
    rate = "mtbf: 1h, mttr: 2m"
    faults = ", ".join(f"{{at: 0s, random: {x}, {rate}}}" for x in ("manager", "worker"))
    long = loads(SHOP, overrides=values | {"duration": "200m", "faults": f"[{faults}]"})
    model = build_model(long)

    runs = (simulate(long, model, 7, index).workloads["users"] for index in range(run_count))
    started, failed = sum(each.started_and_failed_by_outage_bucket.sum(axis=0) for each in runs)
    result = run_shop(values | {"availability.node": f"{{{rate}}}"}, failure_matrix=True)

    assert 1 - result.summary.availability["users"].value == pytest.approx(
        failed / started, rel=0.25
    )


@pytest.mark.parametrize(
    ("line", "path", "key"),
    [
        ("availability: {zone: {mtbf: 999d, mttr: 1h}}", "availability.zone", "labels"),
        ("availability: {external: {mtbf: 9d, mttr: 1h}}", "availability.external", "external"),
        ("availability: {spine: {mtbf: 9d, mttr: 1h}}", "availability.spine", "leaf_spine"),
        ("thresholds: [users.availability > 99%]", "thresholds[0]", "availability:"),
    ],
)
def test_rate_or_threshold_that_cannot_apply_is_an_error(line: str, path: str, key: str) -> None:
    with pytest.raises(ScenarioError) as error:
        loads(SHOP + line)

    (problem,) = error.value.problems
    assert (problem.path, problem.line) == (path, SHOP.count("\n") + 1)
    assert key in problem.help


@pytest.mark.slow
def test_service_that_comes_back_late_does_not_count_until_the_repair() -> None:
    """The only task of web is back after about 45 s. Then only the calls to db fail."""
    values = PINNED_DB | {
        "nodes.worker.count": "2",
        "services.web.replicas": "1",
        "services.web.image.startup_time": "25s",
        "services.web.calls[0].share": "20%",
        "load.users.rate": "100/s",
        "faults": "[{at: 2s, crash: worker-1}]",
        "duration": "62s",
    }
    scenario = loads(SHOP, overrides=values)

    record = simulate(scenario, build_model(scenario), 1, 0)

    (harm,) = measure_client_impact(record, 0).select("workload")
    assert harm.failed > 4000
    assert harm.final_error_rate == pytest.approx(0.2, abs=0.05)
