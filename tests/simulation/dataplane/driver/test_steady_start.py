"""A steady start, compared with the state that a cold run reaches after a long warm-up."""

from __future__ import annotations

import json
from pathlib import Path
from unittest.mock import create_autospec

import numpy as np
import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.limits.alignment import check_round_robin_alignment
from netsim.results.records.run_record import RunRecord
from netsim.simulation.dataplane.driver import steady_start
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.setup.topology import Topology
from tests.helpers import REPO_ROOT, SECOND_PS, load_scenario_text, simulate_with_log
from validation import round_robin_lab as lab

SCENARIO = """netsim: 1
duration: 5s
warmup: 200ms
nodes: {n: {role: manager, count: 3, cores: 4, profile: host.yaml}}
networks: {net: {}}
external: {bank: {rtt: 1ms}}
services:
  web: {replicas: 6, networks: [net], ports: ['80:80']}
  db: {replicas: 2, networks: [net], work: {io_wait: {exponential: {mean: 50ms}}}}
load: {users: {from: outside, to: 'web:80', rate: 60/s, connection: {pool: 60}}}
"""
CONNECTION, CALLS = "load.users.connection", "services.web.calls"
Settings = dict[str, object]


def start_cold(warmup: str) -> Settings:
    return {"start": "cold", "warmup": warmup}


def simulate(folder: Path, settings: Settings, kernel: str = "") -> RunRecord:
    (folder / "host.yaml").write_text(f"name: host\nbase: stock\nkernel: {{{kernel}}}\n")
    return simulate_with_log(load_scenario_text(SCENARIO, folder, settings))


def warm_up(folder: Path, settings: Settings, run: int = 0) -> DataPlane:
    scenario = load_scenario_text(SCENARIO, folder, settings | {"nodes.n.profile": "stock"})
    plane = DataPlane(Topology(scenario, build_model(scenario), 1, run))
    plane.advance(0)
    return plane


def list_latencies_s(record: RunRecord) -> np.ndarray:
    log = record.workloads["users"].log
    return (log.finish_ps - log.start_ps) / SECOND_PS


@pytest.mark.full
@pytest.mark.parametrize(
    "settings",
    [
        {CONNECTION: "new"},
        {CONNECTION: "new", "outside.clients": 1},
        {CONNECTION: "{pool: 60, requests: 4}"},
        {CONNECTION: "{pool: 60, idle: 500ms}"},
        {CONNECTION: "{pool: 60, max_age: 4s}"},
        {"load.users": "{from: outside, to: 'web:80', users: 30, think_time: 500ms}"},
        {CALLS: "[{to: db, connection: new}]"},
        {CALLS: "[{to: bank, connection: new}]"},
        {CALLS: "[{to: db, connection: {pool: 20, max_idle: 1}}]"},
        {CALLS: "[{to: tasks.db, discovery: 5s, connection: {requests: 3}}]"},
    ],
    ids=str,
)
def test_conntrack_is_as_full_as_after_its_longest_timeout(
    settings: Settings, tmp_path: Path
) -> None:
    steady, cold = (simulate(tmp_path, settings | start) for start in ({}, start_cold("130s")))
    assert sum(steady.conntrack_peak.values()) == pytest.approx(
        sum(cold.conntrack_peak.values()), rel=0.1
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kernel", "settings", "admitted_per_s"),
    [
        ("nf_conntrack_max: 1200", {CONNECTION: "new"}, 3 * 1200 / 120),
        (
            "ip_local_port_first: 40000, ip_local_port_last: 40299",
            {CALLS: "[{to: bank, connection: new, closes_first: 100%}]"},
            6 * 300 / 60,
        ),
    ],
    ids=["conntrack", "client ports"],
)
def test_full_table_admits_connections_as_fast_as_entries_expire(
    kernel: str, settings: Settings, admitted_per_s: float, tmp_path: Path
) -> None:
    """By Little's law. After a cold start, no request would fail for half a timeout."""
    settings = settings | {"warmup": "2s", "duration": "25s", "load.users.timeout": "500ms"}
    log = simulate(tmp_path, settings, kernel).workloads["users"].log
    assert (log.outcome == 0).sum() / 25 == pytest.approx(admitted_per_s, rel=0.15)


@pytest.mark.slow
@pytest.mark.parametrize(
    "pool", ["{pool: 50}", "{pool: 2}", "{pool: 50, min_size: 12}", "{pool: 50, requests: 30}"]
)
def test_pools_have_grown_as_in_an_hour(pool: str, tmp_path: Path) -> None:
    settings: Settings = {CALLS: f"[{{to: db, connection: {pool}}}]", "load.users.rate": "6/s"}
    steady, cold = (
        sum(map(warm_up(tmp_path, settings | start).count_open_connections, ("db.1", "db.2")))
        for start in ({}, start_cold("1h"))
    )
    assert steady == pytest.approx(cold, abs=4)


@pytest.mark.sample(every=2)
@pytest.mark.parametrize("limit", ["requests: 10", "max_age: 95s"])
def test_connections_are_replaced_at_an_even_rate(limit: str, tmp_path: Path) -> None:
    """Each is used every 10 s, so a tenth of the requests needs the two extra round trips."""
    pool = f"{{pool: 2000, tls: true, {limit}}}"
    record = simulate(tmp_path, {CONNECTION: pool, "load.users.rate": "200/s", "duration": "20s"})
    shares = [part.mean() for part in np.array_split(list_latencies_s(record) > 0.05, 5)]
    assert shares == pytest.approx([0.1] * 5, abs=0.03)


@pytest.mark.sample(every=2)
@pytest.mark.parametrize("restarts", [0, 1])
def test_first_response_has_the_window_of_a_used_connection(restarts: int, tmp_path: Path) -> None:
    settings: Settings = {"load.users.response_size": "200KiB", "duration": "700ms"}
    steady, cold = (
        simulate(tmp_path, settings | start, f"tcp_slow_start_after_idle: {restarts}")
        for start in ({}, start_cold("5s"))
    )
    assert np.median(list_latencies_s(steady)) == pytest.approx(
        np.median(list_latencies_s(cold)), rel=0.05
    )


@pytest.mark.slow
def test_permanent_connections_stay_where_the_deployment_has_put_them(tmp_path: Path) -> None:
    settings: Settings = {"services.web.replicas": 30, CONNECTION: "{pool: 12}"}
    steady, cold = (
        [*map(warm_up(tmp_path, settings | start).count_open_connections, list_tasks(30))]
        for start in ({}, start_cold("1m"))
    )
    assert steady == cold


LAB: Settings = {
    "nodes.n.count": lab.NODES,
    "services.web.replicas": lab.TASKS,
    CONNECTION: f"{{pool: {lab.POOL}, requests: 10}}",
    "load.users.rate": "600/s",
}
IN_TURNS = {"outside.load_balancer.algorithm": "round-robin"}
LAB_CASES: dict[str, Settings] = {
    "round-robin": IN_TURNS,
    "random": {},
    "shared": {
        **IN_TURNS,
        "services.db.ports": "['81:80']",
        "load": "{db: {from: outside, to: 'db:81', rate: 30/s}, "
        "users: {from: outside, to: 'web:80'}}",
    },
    "one-address": {**IN_TURNS, "outside.clients": 1},
}


@pytest.mark.slow
@pytest.mark.usefixtures("fixed_backend_order")  # As in the lab.
@pytest.mark.parametrize("case", lab.CASES)
@pytest.mark.parametrize("is_cold", [False, pytest.param(True, marks=pytest.mark.full)])
def test_round_robins_drift_apart_as_in_linux(case: str, tmp_path: Path, *, is_cold: bool) -> None:
    """Aligned, they reach 2 or 3 tasks. At independent positions, they reach 20.6 on average."""
    recorded = json.loads((REPO_ROOT / "tests" / "data" / "round_robins.json").read_text())
    measured = np.mean(recorded["reached_tasks"][case][-10:])
    start = start_cold("40m" if case == "one-address" else "10m") if is_cold else {}
    planes = [warm_up(tmp_path, LAB_CASES[case] | LAB | start, run) for run in range(3)]
    counts = [[*map(plane.count_open_connections, list_tasks(lab.TASKS))] for plane in planes]
    assert np.count_nonzero(counts) / len(planes) == pytest.approx(measured, abs=4)
    (finding,) = check_round_robin_alignment(planes[0].topology.initial_model)
    assert finding.detail.params["reached"] == recorded["reached_tasks"]["round-robin"][0]
    assert finding.detail.params["lasts"] == (measured < 4)


def list_tasks(count: int) -> list[str]:
    return [f"web.{slot + 1}" for slot in range(count)]


@pytest.mark.parametrize("late", [{"load.users.start": "1s"}, {"start": "cold", "warmup": "0s"}])
def test_load_without_a_past_has_no_connections(late: Settings, tmp_path: Path) -> None:
    assert not any(map(warm_up(tmp_path, late).count_open_connections, list_tasks(6)))


@pytest.mark.slow
def test_benchmark_begins_with_free_ports(tmp_path: Path) -> None:
    """At its rate, it would use up the ports within seconds."""
    users = "{from: db.1, to: web, users: 2, think_time: 0s}"
    log = simulate(tmp_path, {"load.users": users, "duration": "100ms"}).workloads["users"].log
    assert len(log.outcome) > 60
    assert not log.outcome.any()


def test_run_warns_if_the_past_is_too_large(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(steady_start, "MAX_CLOSED_CONNECTIONS", 60 * 120 // 4)
    (warning,) = simulate(tmp_path, {CONNECTION: "new", "outside.clients": 1}).warnings
    assert warning.params == {"share": 0.25}


@pytest.mark.slow
def test_reused_snat_ports_do_not_fill_the_table_of_a_task() -> None:
    """Three nodes have fewer ports than the task has entries, so no rate can fill its table."""
    text = """netsim: 1
duration: 500ms
warmup: 0s
nodes: {node: {role: manager, count: 3}}
services: {web: {ports: ["80:80"], work: {cpu: 100us}}}
load: {users: {from: outside, to: "web:80", rate: 3500/s, connection: new}}
"""

    users = netsim.run(loads(text), runs=3).workload_metrics["users"]

    assert users.latency_s["max"].value < 0.5  # A dropped SYN is repeated after a second.


@pytest.mark.parametrize(("scheduler", "is_sampled"), [("rr", True), ("mh", True), ("lc", False)])
def test_closed_connections_are_sampled_unless_the_scheduler_counts_them(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, scheduler: str, *, is_sampled: bool
) -> None:
    replay = create_autospec(steady_start._Past._replay, side_effect=steady_start._Past._replay)
    monkeypatch.setattr(steady_start._Past, "_replay", replay)

    warm_up(tmp_path, {CONNECTION: "new", "services.web.ipvs.scheduler": scheduler})

    counts = np.concatenate([call.args[1]["entry_count"] for call in replay.call_args_list])
    assert counts.sum() == pytest.approx(60 * 120, abs=3)  # The rate times TIME_WAIT.
    assert (counts.max() > 1) == is_sampled
