"""CPU time of conntrack lookups under contention between cores and with long hash chains."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.network.build import build_model
from netsim.network.linux.contention import compute_cpu_time_with_contention_ps
from netsim.network.linux.host_profile import load_profile
from tests.helpers import load_scenario_text, simulate_data_plane

CONNTRACK_ENTRIES = 3 * 40  # 40 connections, each tracked in the host, sandbox and task namespaces.

SCENARIO_YAML = """netsim: 1
duration: 2s
warmup: 0s
start: cold
nodes: {m: {role: manager, cores: 4, profile: few.yaml, nic: {rx_queues: 1}}}
outside: {rtt: 1ms, clients: 40}
services: {web: {ports: [{published: 8080, target: 80}], work: {cpu: 10us}}}
load:
  users: {from: outside, to: 'web:8080', rate: {constant: 200/s}, connection: {pool: 40}}
"""


def test_contention_between_six_cores_matches_published_measurement() -> None:
    """XDP bench01 measured 1.82 Mpps on one core and 8.73 on six; 3.32 and 19.5 untracked."""
    cost = load_profile("stock").cost("conntrack.hit")
    one_core_ns = 1000 / 1.82 - 1000 / 3.32
    six_cores_ns = 6000 / 8.73 - 6000 / 19.5
    slowdown = (
        compute_cpu_time_with_contention_ps(
            cost.fixed_ps,
            cost.per_core_slowdown_per_mille,
            5,
            cost.conntrack_collision_cost_ps,
            0,
            1,
        )
        / cost.fixed_ps
    )
    assert slowdown == pytest.approx(six_cores_ns / one_core_ns, rel=0.02)


@pytest.mark.slow
def test_lookups_take_longer_in_table_with_few_buckets(tmp_path: Path) -> None:
    """Each request makes six lookups once the 40 connections are open.

    Three run in softirq context with cold caches and pay for the chain length. The other three
    run in the thread that sends the response and cost the same in both tables.
    """
    lookup_times_ps = []
    for buckets in (1 << 30, 8):
        (tmp_path / "few.yaml").write_text(
            f"name: few\nbase: stock\nkernel: {{nf_conntrack_buckets: {buckets}}}\n"
        )
        scenario = load_scenario_text(SCENARIO_YAML, tmp_path)
        log = (
            simulate_data_plane(scenario, build_model(scenario), 1, 0, keep_requests=True)
            .workloads["users"]
            .log
        )
        assert all("conntrack.new" in split for split in log.split[:40])
        lookup_times_ps.append([split["conntrack.hit"] for split in log.split[-100:]])
    cost = load_profile("stock").cost("conntrack.hit")
    for short_chain_ps, long_chain_ps in zip(*lookup_times_ps, strict=True):
        assert short_chain_ps == 6 * (cost.fixed_ps + cost.message_ps) + 3 * cost.cold_start_ps
        assert (
            long_chain_ps
            == short_chain_ps + 3 * cost.conntrack_collision_cost_ps * CONNTRACK_ENTRIES // 8
        )
