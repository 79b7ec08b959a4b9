"""NAT ports, IPVS weights and late responses, compared with the kernels in tests/data/egress."""

from __future__ import annotations

import json

import numpy as np
import pytest

import netsim
from netsim.analysis.inputs.loading import load, loads
from netsim.core.cause import CauseCode
from netsim.network.build import build_model
from netsim.network.limits.connections import (
    check_ipvs_idle_timeout,
    check_masquerade_port_exhaustion,
)
from netsim.results.records.run_record import RequestOutcome
from tests.helpers import REPO_ROOT, simulate_with_log

DATA = REPO_ROOT / "tests" / "data" / "egress"
LATE = """
netsim: 1
duration: 1h
warmup: 0s
nodes: {node: {role: manager, count: 2}}
networks: {back: {}}
services:
  slow: {networks: [back], ports: ["80:80"], work: {io_wait: {constant: 20m}}}
  client: {networks: [back]}
load:
  users: {from: outside, to: "slow:80", rate: {constant: 0.1/m}, connection: new, timeout: 45m}
"""


def read_rows(experiment: str) -> list[dict]:
    rows = map(json.loads, (DATA / "measured.jsonl").read_text().splitlines())
    return [row for row in rows if row["experiment"] == experiment]


@pytest.mark.sample(every=4)
@pytest.mark.parametrize("addresses", [1, 2])
@pytest.mark.parametrize("experiment", ["nat-closed", "nat-open"])
def test_nat_starts_to_fail_at_the_measured_rate(experiment: str, addresses: int) -> None:
    rows = [row for row in read_rows(experiment) if row["addresses"] == addresses]
    onset = next(row["rate"] for row in rows if row["lost"] > row["sent"] / 1000)
    overrides = {
        "external.server.addresses": addresses,
        "load.probe.rate.constant": f"{rows[-1]['rate']}/s",
    }
    scenario = load(DATA / f"{experiment}.yaml", overrides)

    (limit,) = check_masquerade_port_exhaustion(build_model(scenario))
    outcomes = simulate_with_log(scenario).workloads["probe"].requests.outcome

    assert limit.max == pytest.approx(onset, rel=0.15)
    admitted = np.mean(outcomes != RequestOutcome.SNAT_EXHAUSTED)
    assert admitted == pytest.approx(1 - rows[-1]["lost"] / rows[-1]["sent"], rel=0.03)


@pytest.mark.full
@pytest.mark.parametrize(
    ("experiment", "kernel", "addresses"),
    [("gateway-open", "7.3", 1), ("gateway-closed", "6.1", 1), ("gateway-closed", "6.1", 2)],
)
def test_second_nat_starts_to_fail_at_the_measured_rate(
    experiment: str, kernel: str, addresses: int
) -> None:
    rows = [
        x for x in read_rows(experiment) if (x["kernel"], x["addresses"]) == (kernel, addresses)
    ]

    def simulate_loss(rate: float) -> float:
        overrides = {
            "external.server.addresses": addresses,
            "load.probe.rate.constant": f"{rate}/s",
        }
        record = simulate_with_log(load(DATA / f"{experiment}.yaml", overrides))
        return np.mean(record.workloads["probe"].requests.outcome == RequestOutcome.SNAT_EXHAUSTED)

    measured = next(x["rate"] for x in rows if x["lost"] > x["sent"] / 1000)
    simulated = next(x["rate"] for x in rows if simulate_loss(x["rate"]) > 1 / 1000)

    assert simulated == pytest.approx(measured, rel=0.15)


def simulate_shares(overrides: dict[str, object]) -> np.ndarray:
    record = simulate_with_log(load(DATA / "weights.yaml", overrides))
    served = np.array([record.resources[f"web.{k}/workers"].served for k in (1, 2, 3)])
    return served / len(record.workloads["probe"].requests.outcome)


@pytest.mark.slow
@pytest.mark.usefixtures("fixed_backend_order")  # As in the lab. The order breaks ties.
@pytest.mark.parametrize("row", read_rows("weights"), ids="{0[scheduler]}-{0[rate]}".format)
def test_backends_get_the_measured_share_of_connections(row: dict) -> None:
    shares = simulate_shares(
        {"services.web.ipvs.scheduler": row["scheduler"], "load.probe.rate": f"{row['rate']}/s"}
    )

    assert shares * sum(row["connections"]) == pytest.approx(row["connections"], rel=0.1)


@pytest.mark.slow
def test_task_that_starts_later_gets_the_weight_of_its_node_group() -> None:
    overrides = {"services.web.ipvs.weights": "{a: 8}", "load.probe.start": "60s"}

    shares = simulate_shares({"faults": "[{at: 1s, kill_task: web.1}]", **overrides})

    assert shares == pytest.approx([0, 0.1, 0.1], abs=0.01)  # The rest went to the replacement.


@pytest.mark.parametrize(
    ("ipvs", "connection", "codes"),
    [
        ("{scheduler: wrr}", "new", ["scenario.weights_missing"]),
        ("{weights: cores}", "new", ["scenario.weights_ignored"]),
        ("{scheduler: lc}", "{pool: 100}", ["scenario.rare_connections"]),
        ("{scheduler: lc}", "new", []),
        ("{scheduler: wrr, weights: cores}", "{pool: 100}", []),
    ],
)
def test_scheduler_without_effect_is_reported(ipvs: str, connection: str, codes: list) -> None:
    overrides = {"services.web.ipvs": ipvs, "load.probe.connection": connection}

    findings = load(DATA / "weights.yaml", overrides).findings

    assert [each.detail.code for each in findings] == codes


@pytest.mark.full
@pytest.mark.parametrize(
    "row", read_rows("late"), ids="{0[path]}-{0[wait_s]}-{0[keepalive]}".format
)
def test_late_response_is_lost_as_on_the_real_swarm(row: dict) -> None:
    overrides: dict[str, object] = {"services.slow.work.io_wait.constant": f"{row['wait_s']}s"}
    if row["path"] != "mesh":
        target = "slow" if row["path"] == "vip" else "tasks.slow"
        overrides |= {"load.users.from": "client", "load.users.to": target}
    if (row["path"], row["keepalive"]) == ("mesh", "client"):
        overrides["load.users.connection"] = "{pool: 9, keepalive: {interval: 600s}}"
    elif service := {"server": "slow", "client": "client"}.get(row["keepalive"]):
        overrides[f"services.{service}.sysctls.net.ipv4.tcp_keepalive_time"] = 600
    scenario = loads(LATE, overrides=overrides)

    outcomes = simulate_with_log(scenario).workloads["users"].requests.outcome
    limits = check_ipvs_idle_timeout(build_model(scenario))

    expected = {"response": RequestOutcome.COMPLETED, "TimeoutError": RequestOutcome.TIMEOUT}
    assert set(outcomes) == {expected[row["got"]]}
    assert any(each.used > each.max for each in limits) == (row["got"] != "response")


@pytest.mark.slow
def test_late_response_has_its_own_cause() -> None:
    result = netsim.run(loads(LATE), runs=1, effort="verdict")

    assert result.summary.causes[0].code == CauseCode.IPVS_TIMEOUT
