"""Tests address selection, latency, caching and failures of DNS lookups."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest
from scipy.stats import chisquare

from netsim.network.build import build_model
from netsim.results.records.run_record import REQUEST_OUTCOMES, RunRecord
from tests.helpers import SECOND_PS, load_scenario_text, simulate_data_plane, simulate_with_log

SCENARIO = """
netsim: 1
duration: 4s
warmup: 0s
start: cold
nodes: {{m: {{role: manager, count: 2, cores: 8, profile: {profile}}}}}
networks: {{net: {{attachable: true}}}}
services:
  rr: {{replicas: {replicas}, networks: [net], endpoint_mode: dnsrr, work: {{cpu: 10us}}}}
containers: {{box: {{node: m-1, networks: [net]}}}}
load:
  asks: {{from: box, to: {target}, rate: {{constant: {rate}/s}}, connection: {connection}{more}}}
"""


def run_scenario(
    folder: Path,
    replicas: int = 5,
    target: str = "rr",
    rate: int = 500,
    more: str = "",
    profile: str = "zero.yaml",
    seed: int = 1,
    connection: str = "new",
) -> RunRecord:
    text = SCENARIO.format(
        profile=profile,
        replicas=replicas,
        target=target,
        rate=rate,
        more=more,
        connection=connection,
    )
    scenario = load_scenario_text(text, folder)
    return simulate_data_plane(scenario, build_model(scenario), seed, 0, keep_requests=True)


def count_served_by_task(record: RunRecord, replicas: int = 5) -> list[int]:
    return [record.resources[f"rr.{k}/workers"].served for k in range(1, replicas + 1)]


@pytest.mark.slow
def test_first_address_is_uniformly_random(tmp_path: Path) -> None:
    """Chi-square test of 1,999 connections to 5 tasks. It fails by chance 3 times in a million."""
    for seed in (1, 2, 3):
        counts = count_served_by_task(run_scenario(tmp_path, seed=seed))
        assert sum(counts) == 1999
        assert chisquare(counts).pvalue > 1e-6
        # Round robin would give each task 399 or 400, which is equally unlikely by chance.
        assert chisquare(counts).statistic > 0.001


@pytest.mark.slow
def test_one_address_gets_all_connections_and_two_get_half_each(tmp_path: Path) -> None:
    """The tolerance is 6 standard deviations, which chance exceeds once in 5 * 10^8 runs."""
    record = run_scenario(tmp_path, replicas=1, rate=500)
    assert count_served_by_task(record, 1) == [1999]
    counts = count_served_by_task(run_scenario(tmp_path, replicas=2), 2)
    assert abs(counts[0] - 999.5) < 6 * np.sqrt(2000 / 4)


@pytest.mark.slow
def test_vip_uses_round_robin_and_tasks_name_is_random(tmp_path: Path) -> None:
    text = SCENARIO.replace(", endpoint_mode: dnsrr", "")
    counts = {}
    for target in ("rr", "tasks.rr"):
        placeholders = {
            "profile": "zero.yaml",
            "replicas": 5,
            "rate": 500,
            "more": "",
            "connection": "new",
        }
        scenario = load_scenario_text(text.format(target=target, **placeholders), tmp_path)
        counts[target] = count_served_by_task(
            simulate_data_plane(scenario, build_model(scenario), 1, 0)
        )
    assert sorted(counts["rr"]) == [399, 400, 400, 400, 400]
    assert counts["tasks.rr"] != counts["rr"]
    assert chisquare(counts["tasks.rr"]).pvalue > 1e-6


def test_cached_answer_sends_all_connections_to_one_task(tmp_path: Path) -> None:
    counts = count_served_by_task(run_scenario(tmp_path, more=", dns: {cache: true}"))
    assert sorted(counts) == [0, 0, 0, 0, 1999]


def test_cached_answer_expires_after_ttl(tmp_path: Path) -> None:
    """With one request per minute, every eleventh request sends a query.

    The tenth comes just before the 600 s TTL expires, because the query itself took time.
    """
    text = SCENARIO.replace("duration: 4s", "duration: 35m").replace("{rate}/s", "1/m")
    placeholders = {"profile": "stock", "replicas": 5, "target": "rr", "connection": "new"}
    scenario = load_scenario_text(
        text.format(more=", dns: {cache: true}", **placeholders), tmp_path
    )
    log = (
        simulate_data_plane(scenario, build_model(scenario), 1, 0, keep_requests=True)
        .workloads["asks"]
        .log
    )
    query_minutes = [
        start_ps // (60 * 10**12)
        for start_ps, split in zip(log.start_ps, log.split, strict=True)
        if "dns.query" in split
    ]
    assert len(log.split) in (34, 35)
    first = int(query_minutes[0])
    assert [int(minute) for minute in query_minutes] == [
        first + k for k in range(0, 35, 11) if first + k < first + len(log.split)
    ]


@pytest.mark.slow
def test_only_new_connections_pay_lookup_costs(tmp_path: Path) -> None:
    """Requests do not overlap, so the lookup takes exactly the profile's costs."""
    log = run_scenario(tmp_path, rate=20, profile="stock").workloads["asks"].log
    scenario = load_scenario_text(
        SCENARIO.format(
            profile="stock", replicas=5, target="rr", rate=20, more="", connection="new"
        ),
        tmp_path,
    )
    cost = build_model(scenario).nodes["m-1"].profile.cost
    for split in log.split:
        assert split["dns.query"] == cost("dns.query").fixed_ps
        assert (
            split["dns.answer"]
            == cost("dns.answer").fixed_ps + 5 * cost("dns.answer").per_packet_ps
        )
        assert "dns.tcp" not in split
    pooled_log = (
        run_scenario(tmp_path, rate=20, profile="stock", connection="{pool: 1}")
        .workloads["asks"]
        .log
    )
    assert sum("dns.query" in split for split in pooled_log.split) == 1


def test_query_lost_to_race_is_retried_once_after_5_s(
    tmp_path: Path,
) -> None:
    """With loss probability p, a fraction p * (1 - p) of requests waits once and p * p fails.

    The tolerance is four standard deviations, which chance exceeds for one seed in 8,000.
    """
    text = SCENARIO.format(
        profile="race.yaml", replicas=5, target="rr", rate=100, more="", connection="new"
    )
    scenario = load_scenario_text(text.replace("duration: 4s", "duration: 16s"), tmp_path)
    log = (
        simulate_data_plane(scenario, build_model(scenario), 1, 0, keep_requests=True)
        .workloads["asks"]
        .log
    )
    early = [i for i, start_ps in enumerate(log.start_ps) if start_ps < 5 * SECOND_PS]
    latencies_s = [int(log.finish_ps[i] - log.start_ps[i]) // SECOND_PS for i in early]
    outcomes = [REQUEST_OUTCOMES[log.outcome[i]] for i in early]
    retried = sum(
        5 <= seconds < 6 and outcome == "completed"
        for seconds, outcome in zip(latencies_s, outcomes, strict=True)
    )
    failed = sum(
        10 <= seconds < 11 and outcome == "dns"
        for seconds, outcome in zip(latencies_s, outcomes, strict=True)
    )
    assert set(latencies_s) == {0, 5, 10}
    for count, share in ((retried, 0.25 * 0.75), (failed, 0.25 * 0.25)):
        assert abs(count - len(early) * share) < 4 * (len(early) * share * (1 - share)) ** 0.5


def test_more_than_30_records_fall_back_to_tcp(tmp_path: Path) -> None:
    for replicas, query_count in ((30, 1), (31, 2)):
        log = (
            run_scenario(tmp_path, replicas=replicas, rate=10, profile="stock")
            .workloads["asks"]
            .log
        )
        assert {"dns.tcp" in split for split in log.split} == {query_count == 2}
        assert {split["dns.query"] for split in log.split} == {8_000_000 * query_count}


def test_name_without_tasks_fails_after_upstream_round_trip(tmp_path: Path) -> None:
    """Docker forwards the query to the upstream resolver, which does not know the name either."""
    log = run_scenario(tmp_path, replicas=0, rate=20, profile="stock").workloads["asks"].log
    assert {REQUEST_OUTCOMES[outcome] for outcome in log.outcome} == {"dns"}
    latencies_ps = np.unique(log.finish_ps - log.start_ps)
    # The external round trip of 20 ms, two wake-ups of 55 us and 28 us of CPU time.
    assert latencies_ps.tolist() == [20_000_000_000 + 110_000_000 + 28_000_000]


@pytest.mark.parametrize(("engine", "delay_s"), [("20.10", 10), ("28.5", 0), ("29.7", 0)])
def test_unknown_name_on_internal_network_fails_after_version_specific_delay(
    tmp_path: Path, engine: str, delay_s: int
) -> None:
    """Docker 20.10 does not reply, so the client waits 5 s twice. Later versions send SERVFAIL."""
    text = SCENARIO.format(
        profile="zero.yaml", replicas=0, target="rr", rate=1, more="", connection="new"
    )
    text = text.replace("{attachable: true}", "{attachable: true, internal: true}").replace(
        "4s", "12s"
    )
    log = (
        simulate_with_log(load_scenario_text(text, tmp_path, {"swarm.engine": engine}))
        .workloads["asks"]
        .log
    )
    is_finished = log.outcome >= 0
    assert {REQUEST_OUTCOMES[outcome] for outcome in log.outcome[is_finished]} == {"dns"}
    assert set((log.finish_ps - log.start_ps)[is_finished] // SECOND_PS) == {delay_s}


def test_external_name_adds_one_round_trip(tmp_path: Path) -> None:
    log = (
        run_scenario(tmp_path, target="outside", rate=20, profile="zero.yaml").workloads["asks"].log
    )
    latencies_ps = log.finish_ps - log.start_ps
    assert (latencies_ps >= 60_000_000_000).all()
    assert (latencies_ps < 60_100_000_000).all()
