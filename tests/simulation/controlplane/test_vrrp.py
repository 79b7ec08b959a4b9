"""Tests of keepalived failover against RFC 5798, real measurements and client impact.

The measurements come from three network namespaces (tests/data/keepalived). A measurement lies
outside the simulated 1st to 99th percentile with a probability of 2%, and the number of outliers
gets a binomial test at the 0.1% level.
"""

from __future__ import annotations

import json
from pathlib import Path
from unittest.mock import patch

import numpy as np
import pytest
from scipy.stats import binom

from netsim.core.data_files import extract_data_table_values, load_data_table
from netsim.core.time_units import PS_PER_S
from netsim.results.records.run_record import REQUEST_OUTCOMES, RunRecord
from netsim.scenario.schema.ingress import DEFAULT_VRRP_PRIORITY, TrackScript, VrrpSpec
from netsim.simulation.controlplane.faults.vrrp import VrrpGroup as Instances
from netsim.simulation.controlplane.faults.vrrp import (
    VrrpState,
    compute_master_down_interval_ps,
    compute_skew_time_ps,
)
from netsim.simulation.dataplane.commands import CommandKind
from tests.simulation.controlplane.loaded_swarms import simulate_with_load
from tests.simulation.controlplane.swarms import (
    disable_gossip,
    record_commands,
    sample_milestone,
    scenario_yaml,
    swarm_from_yaml,
)

MEASUREMENTS_PATH = Path(__file__).parents[2] / "data" / "keepalived" / "takeover.jsonl"
SETTINGS_BY_VERSION = {"v2": "advert_int: 1s", "v3": "version: 3, advert_int: 200ms"}
RUN_COUNT = 200


def vrrp_scenario_yaml(settings: str, events: str, duration: str = "30s", workers: int = 1) -> str:
    """Return a scenario in which three managers share a VIP and manager-1 has top priority."""
    head = f"""outside:
  load_balancer:
    nodes: [manager-1, manager-2, manager-3]
    vrrp: {{priorities: {{manager-1: 150, manager-2: 100, manager-3: 50}}, {settings}}}
"""
    return scenario_yaml(head + events, workers=workers, duration=duration)


def simulate_vip_holders(
    scenario: str, replication: int = 0, until_s: int = 30
) -> list[tuple[float, str]]:
    """Return (time in seconds, node) for each change of the VIP holder; "" means no holder."""
    cluster = disable_gossip(swarm_from_yaml(scenario, replication=replication))
    moves: list[tuple[float, str]] = []
    cluster.channel.subscribe(
        lambda command: moves.append((cluster.env.now, command.subject)),
        CommandKind.FLOATING_VIP_MOVED,
    )
    cluster.env.run_until_ps(until_s * PS_PER_S)
    return [(at_s, name) for at_s, name in moves if at_s >= 0]


def simulate_vip_moves(
    scenario: str, replication: int = 0, until_s: int = 30
) -> list[tuple[float, str]]:
    """Return the changes of the VIP holder, omitting periods without a holder."""
    return [(at, name) for at, name in simulate_vip_holders(scenario, replication, until_s) if name]


def load_measured_s(version: str, case: str, field: str) -> np.ndarray:
    rows = [json.loads(line) for line in MEASUREMENTS_PATH.open()]
    return np.array([r[field] for r in rows if r.get("set") == version and r.get("case") == case])


def assert_few_outliers(measured_s: np.ndarray, simulated: np.ndarray) -> None:
    """Allow for up to 50 ms of fork and netlink latency on the busy two-core host."""
    observed = simulated + np.random.default_rng(1).uniform(0, 0.05, len(simulated))
    low, high = np.percentile(observed, [1, 99])
    outliers = int(((measured_s < low) | (measured_s > high)).sum())
    assert len(measured_s) == 12
    assert binom.sf(outliers - 1, len(measured_s), 0.02) > 0.001, (low, high, sorted(measured_s))


def test_skew_and_master_down_intervals_follow_rfcs() -> None:
    """See RFC 5798, 6.1, and RFC 3768, 6.1, whose skew does not scale with the interval."""
    v2, v3 = VrrpSpec(advert_int="2s"), VrrpSpec(version=3, advert_int="200ms")  # type: ignore[arg-type]
    assert compute_skew_time_ps(v2, 100) == (256 - 100) * PS_PER_S // 256
    assert compute_skew_time_ps(v3, 100) == (256 - 100) * PS_PER_S // 5 // 256
    assert compute_master_down_interval_ps(v2, 254) == 6 * PS_PER_S + 2 * PS_PER_S // 256
    assert compute_master_down_interval_ps(v3, 1) == 3 * PS_PER_S // 5 + 255 * PS_PER_S // 5 // 256
    assert compute_skew_time_ps(v2, 255) < compute_skew_time_ps(v2, 254)


def test_schema_defaults_match_keepalived_table() -> None:
    table = extract_data_table_values(load_data_table("keepalived.yaml"))
    spec = VrrpSpec()
    script = TrackScript(script="dockerd")
    assert table["priority"] == DEFAULT_VRRP_PRIORITY == spec.priority("unlisted-node")
    assert table["advert_int_ps"] == spec.advert_int
    assert table["garp_master_repeat"] == spec.garp_master_repeat
    assert table["garp_master_delay_ps"] == spec.garp_master_delay
    assert (table["script_interval_ps"], table["script_fall"], table["script_rise"]) == (
        script.interval,
        script.fall,
        script.rise,
    )


@pytest.mark.full
@pytest.mark.parametrize("version", ["v2", pytest.param("v3", marks=pytest.mark.slow)])
def test_takeover_after_link_failure_matches_measurement(version: str) -> None:
    """A backup takes over three intervals plus its skew after the last advertisement."""
    link_down = vrrp_scenario_yaml(
        SETTINGS_BY_VERSION[version], "faults: [{at: 5s, link_down: manager-1}]\n", "9s"
    )
    assert_few_outliers(
        load_measured_s(version, "cut", "takeover_s"),
        np.array(sample_milestone(link_down, "takeover_s", RUN_COUNT)),
    )
    scenario = vrrp_scenario_yaml(
        SETTINGS_BY_VERSION[version], "faults: [{at: 5s, link_down: manager-1, for: 10s}]\n"
    )
    # The old master returns as a backup, ignores the lower-priority master and preempts it.
    final_holders = [simulate_vip_holders(scenario, k)[-1] for k in range(3)]
    assert {node for _, node in final_holders} == {"manager-1"}
    assert_few_outliers(
        load_measured_s(version, "cut", "back_s"),
        np.array([at - 15 for at, _ in final_holders]).repeat(20),
    )


@pytest.mark.full
@pytest.mark.parametrize("version", ["v2", pytest.param("v3", marks=pytest.mark.slow)])
def test_takeover_after_failed_track_script_matches_measurement(version: str) -> None:
    """The master advertises priority 0, so the backup waits only for its skew time."""
    settings = SETTINGS_BY_VERSION[version] + ", track_script: [{script: dockerd}]"
    scenario = vrrp_scenario_yaml(settings, "faults: [{at: 5s, kill_daemon: manager-1}]\n", "9s")
    assert_few_outliers(
        load_measured_s(version, "script", "takeover_s"),
        np.array(sample_milestone(scenario, "takeover_s", RUN_COUNT)),
    )
    measured_s = load_measured_s(version, "script", "takeover_s") - load_measured_s(
        version, "script", "zero_s"
    )
    skew = (
        compute_skew_time_ps(
            VrrpSpec(version=2) if version == "v2" else VrrpSpec(version=3, advert_int="200ms"), 100
        )
        / PS_PER_S
    )  # type: ignore[arg-type]
    assert (np.abs(measured_s - skew) < 0.05).all()


def test_second_gratuitous_arp_burst_moves_vip_if_first_is_lost() -> None:
    """Gratuitous ARPs are sent at the takeover and again 5 s later."""
    rows = [json.loads(line) for line in MEASUREMENTS_PATH.open()]
    measured_s = next(r["garps_s"] for r in rows if r.get("case") == "second garps")
    assert len(measured_s) == 10
    assert max(measured_s[:5]) < 0.1
    assert all(abs(at - 5) < 0.1 for at in measured_s[5:])
    events = (
        "{at: 5s, link_down: manager-1}, {at: 5s, link: manager-2, "
        "loss: 100%, "
        "one_way: true, for: 5s}"
    )
    changes = simulate_vip_moves(
        vrrp_scenario_yaml(SETTINGS_BY_VERSION["v3"], f"faults: [{events}]\n")
    )
    # manager-3 takes over while it cannot hear manager-2, which then reclaims the VIP.
    assert [node for _, node in changes] == ["manager-3", "manager-2"]
    assert 10.5 < changes[-1][0] < 10.8  # five seconds after it became master


def test_higher_priority_backup_honors_nopreempt_and_preempt_delay() -> None:
    faults = "faults: [{at: 2s, link_down: manager-1, for: 6s}]\n"
    default = simulate_vip_holders(vrrp_scenario_yaml("", faults))
    no_preempt = simulate_vip_holders(vrrp_scenario_yaml("nopreempt: true", faults))
    delayed = simulate_vip_holders(vrrp_scenario_yaml("preempt_delay: 10s", faults))
    assert default[-1][1] == delayed[-1][1] == "manager-1"
    assert no_preempt[-1][1] == "manager-2"
    assert default[-1][0] == pytest.approx(8 + 3 + 106 / 256, abs=0.01)
    # The delay starts at the other master's first advertisement; the master-down timer follows.
    assert 8 + 10 + 2 < delayed[-1][0] < 8 + 1 + 10 + 1 + 3.5


@pytest.mark.slow
def test_upstream_router_finds_new_master_by_arp_expiry_without_gratuitous_arp() -> None:
    """The ARP entry goes stale after 15 to 45 s, followed by a 5 s delay and three probes."""
    events = (
        "{at: 5s, link_down: manager-1}, {at: 5s, link: manager-2, "
        "loss: 100%, "
        "one_way: true, for: 4s}"
    )
    settings = "garp_master_delay: 0s"
    scenario = (
        vrrp_scenario_yaml(settings, f"faults: [{events}]\n", "60s")
        .replace(", manager-3]", "]")
        .replace(", manager-3: 50", "")
    )
    runs = [simulate_vip_moves(scenario, k, 60) for k in range(16)]
    assert all([node for _, node in changes] == ["manager-2"] for changes in runs)
    takeover_s = np.array([changes[0][0] - 5 for changes in runs])
    assert takeover_s.min() >= 15 + 8
    assert takeover_s.max() <= 45 + 8
    # The mean of 16 uniform 30 s draws has a deviation of 2.2 s; four fail once in 16,000 seeds.
    assert abs(takeover_s.mean() - 38) < 4 * 30 / 12**0.5 / 16**0.5


def test_track_script_weight_moves_vip_only_if_priority_order_changes() -> None:
    """A weight of 60 reorders the priorities 150 and 100, and a weight of 40 does not."""
    kill = "faults: [{at: 5s, kill_daemon: manager-1, for: 5s}]\n"
    for weight in (-60, 60):
        settings = f"track_script: [{{script: dockerd, weight: {weight}, fall: 2, rise: 3}}]"
        changes = simulate_vip_moves(vrrp_scenario_yaml(settings, kill))
        assert [node for _, node in changes] == ["manager-2", "manager-1"], weight
        # Two script failures (later three successes) are followed by three ignored advertisements.
        assert 5 + 1 + 2.4 < changes[0][0] < 5 + 2 + 3.7
        assert 10 + 2 + 2.4 < changes[1][0] < 10 + 3 + 3.7
    assert (
        simulate_vip_holders(
            vrrp_scenario_yaml("track_script: [{script: dockerd, weight: -40}]", kill)
        )
        == []
    )


def test_quorum_track_script_makes_isolated_manager_release_vip() -> None:
    faults = (
        "faults: [{at: 5s, partition: [[manager-1], [manager-2, manager-3, worker-1]], for: 40s}]\n"
    )
    settings = "track_script: [{script: quorum}]"
    default = simulate_vip_moves(vrrp_scenario_yaml("", faults, "80s"), until_s=80)
    quorum = simulate_vip_moves(vrrp_scenario_yaml(settings, faults, "80s"), until_s=80)
    # The upstream router follows the latest announcement, which comes from the majority side.
    assert [node for _, node in default] == ["manager-2", "manager-1"]
    # With the script, whichever manager first sees the new leader holds the address for a moment.
    assert [node for _, node in quorum[-2:]] == ["manager-2", "manager-1"]
    # Without the script both sides have a master. With it, manager-1 must first find a leader.
    states = {}
    for name, scenario in {
        "default": vrrp_scenario_yaml("", faults, "80s"),
        "quorum": vrrp_scenario_yaml(settings, faults, "80s"),
    }.items():
        cluster = disable_gossip(swarm_from_yaml(scenario))
        cluster.env.run_until_ps(44 * PS_PER_S)
        assert cluster.vrrp is not None
        states[name] = cluster.vrrp.instances[0].state
    assert states == {"default": VrrpState.MASTER, "quorum": VrrpState.FAULT}
    assert default[-1][0] < 46
    assert quorum[-1][0] > 45 + 3


def test_partition_creates_two_masters_until_it_heals() -> None:
    faults = (
        "faults: [{at: 5s, partition: [[manager-1], [manager-2, manager-3, worker-1]], for: 10s}]\n"
    )
    cluster = swarm_from_yaml(vrrp_scenario_yaml("", faults))
    assert cluster.vrrp is not None
    states = {}
    commands = record_commands(cluster)
    for at in (4, 12, 18):
        cluster.env.run_until_ps(at * PS_PER_S)
        states[at] = [router.state for router in cluster.vrrp.instances]
    single_master = [VrrpState.MASTER, VrrpState.BACKUP, VrrpState.BACKUP]
    assert states[4] == states[18] == single_master
    assert states[12] == [
        VrrpState.MASTER,
        VrrpState.MASTER,
        VrrpState.BACKUP,
    ]
    # The upstream router follows the latest announcement.
    announced = [c.subject for c in commands if c.kind == CommandKind.EXTERNAL_LB_ADD]
    assert announced == ["manager-1", "manager-2", "manager-1"]
    assert cluster.failovers.records[0].milestone_times_s["takeover_s"] < 4


def test_highest_address_wins_priority_tie_and_single_instance_reclaims_vip() -> None:
    equal_priorities = vrrp_scenario_yaml("", "").replace(
        "{manager-1: 150, manager-2: 100, manager-3: 50}", "{}"
    )
    assert swarm_from_yaml(equal_priorities).vrrp.holder == 2  # type: ignore[union-attr]
    single_instance = (
        vrrp_scenario_yaml("", "faults: [{at: 2s, crash: manager-1, for: 1ms}]\n", "60s")
        .replace("[manager-1, manager-2, manager-3]", "[manager-1]")
        .replace(", manager-2: 100, manager-3: 50", "")
    )
    changes = simulate_vip_holders(single_instance, until_s=60)
    assert [node for _, node in changes] == ["", "manager-1"]
    assert changes[1][0] == pytest.approx(2 + 30 + 3 + 106 / 256, abs=0.01)


@pytest.mark.slow
def test_skipping_advertisements_in_stable_state_does_not_change_holders() -> None:
    """Apart from packet loss, no random numbers are drawn after the start."""
    events = (
        "faults: [{at: 7s, link_down: manager-1, for: 4s}, {at: 20s, crash: manager-2, for: 1s}, "
        "{at: 70s, kill_daemon: manager-1, for: 3s}, {at: 83s, "
        "flap: manager-1, "
        "period: 7s, times: 2}]\n"
    )
    scenario = vrrp_scenario_yaml("track_script: [{script: dockerd, fall: 2}]", events, "120s")
    for replication in range(3):
        with_skipping = simulate_vip_holders(scenario, replication, 120)
        with patch.object(Instances, "_is_in_steady_state", lambda self: False):
            without_skipping = simulate_vip_holders(scenario, replication, 120)
        assert with_skipping == without_skipping
        assert len(with_skipping) >= 6


@pytest.mark.full
@pytest.mark.parametrize("replication", range(4))
def test_exactly_one_master_exists_after_10_s_without_faults(replication: int) -> None:
    events = "faults: [{at: 1s, random: manager, mtbf: 100s, mttr: 5s}]\n"
    cluster = swarm_from_yaml(
        vrrp_scenario_yaml("version: 3, advert_int: 500ms", events, "600s"), replication=replication
    )
    assert cluster.vrrp is not None
    healthy_s = checked_count = 0
    for at in range(600):
        cluster.env.run_until_ps(at * PS_PER_S)
        healthy_s = (
            healthy_s + 1 if cluster.underlay.is_ideal and cluster.underlay.live.all() else 0
        )
        if healthy_s > 10:
            checked_count += 1
            states = [router.state for router in cluster.vrrp.instances]
            assert states == [VrrpState.MASTER, VrrpState.BACKUP, VrrpState.BACKUP]
            assert cluster.vrrp.holder == 0
    assert checked_count > 50


LOADED_YAML = """netsim: 1
duration: 24s
warmup: 1s
start: cold
nodes:
  m: {role: manager, count: 3, cores: 4}
  w: {count: 2, cores: 4}
outside:
  rtt: 20ms
  load_balancer:
    nodes: [m-1, m-2, m-3]
    vrrp: {priorities: {m-1: 150, m-2: 100, m-3: 50}, track_script: [{script: dockerd}]}
networks: {shop: {}}
services:
  web: {replicas: 4, networks: [shop], ports: ['8080:80'], work: {cpu: 100us, io_wait: 50ms},
    placement: {constraints: [node.role == worker]}}
load:
  anew: {from: outside, to: 'web:8080', rate: {constant: 50/s}, timeout: 1500ms, connection: new}
  kept: {from: outside, to: 'web:8080', users: 20, think_time: 100ms, response_size: 30KiB,
    timeout: 6s, connection: {pool: 20}}
faults: [FAULTS]
"""


def simulate_faults_under_load(faults: str, folder: Path) -> RunRecord:
    return simulate_with_load(LOADED_YAML.replace("FAULTS", faults), folder)


def outcomes_between(record: RunRecord, load: str, since_s: float, until_s: float) -> list[str]:
    log = record.workloads[load].log
    in_window = (log.start_ps >= since_s * PS_PER_S) & (log.start_ps < until_s * PS_PER_S)
    return [REQUEST_OUTCOMES[outcome] for outcome in log.outcome[in_window]]


def test_takeover_times_out_new_connections_and_resets_open_ones(tmp_path: Path) -> None:
    """New connections hang unless their SYN is retransmitted after the takeover.

    Open connections are reset when they next send, or time out while waiting for a response. When
    the VIP moves back, open connections are reset again.
    """
    result = simulate_faults_under_load("{at: 5s, link_down: m-1, for: 12s}", tmp_path)
    takeover_s = float(result.failovers[0]["takeover_s"] or 0)
    assert 2.6 < takeover_s < 3.7
    fault_s = 5.0
    moved_s = 5 + takeover_s
    assert set(outcomes_between(result, "anew", 0, fault_s - 0.2)) == {"completed"}
    # With a 1.5 s timeout and a SYN retransmission at 1 s, only the last 0.98 s can succeed.
    assert set(outcomes_between(result, "anew", fault_s + 0.01, moved_s - 1.05)) == {"timeout"}
    assert set(outcomes_between(result, "anew", moved_s - 0.95, moved_s + 0.5)) == {"completed"}
    assert set(outcomes_between(result, "kept", 0, fault_s - 0.2)) == {"completed"}
    # Each of the 20 connections retransmits after 0.2, 0.6, 1.4 and 3 s, and then gets a RST.
    lost = outcomes_between(result, "kept", fault_s - 0.2, moved_s)
    assert lost.count("reset") + lost.count("timeout") == 20
    assert lost.count("reset") >= 15
    failback_s = 17 + 3 + 106 / 256
    after_takeover = outcomes_between(result, "kept", moved_s + 6.5, 24)
    # A new connection lasts 120 ms, so only those open during the failback are reset.
    assert set(outcomes_between(result, "anew", moved_s + 1, failback_s - 0.15)) == {"completed"}
    assert set(outcomes_between(result, "anew", failback_s - 0.15, failback_s)) == {
        "completed",
        "reset",
    }
    assert set(outcomes_between(result, "anew", failback_s + 0.01, 24)) == {"completed"}
    assert after_takeover.count("reset") == 20
    assert set(after_takeover) == {"completed", "reset"}
    log = result.workloads["kept"].log
    resets = (
        log.start_ps[
            (log.outcome == REQUEST_OUTCOMES.index("reset")) & (log.start_ps > 10 * PS_PER_S)
        ]
        / PS_PER_S
    )
    assert failback_s - 0.2 < resets.min()
    assert resets.max() < failback_s + 0.3


UDP_STREAM_YAML = LOADED_YAML[: LOADED_YAML.index("  anew:")].replace("8080:80", "514:514/udp") + (
    "  logs: {from: outside, to: 'web:514', rate: {constant: 100/s}, datagram: 300B, flows: 10}\n"
    "faults: [FAULTS]\n"
)


def test_datagrams_are_lost_only_until_takeover(
    tmp_path: Path,
) -> None:
    """The new holder creates its own connection entries, and the failback loses nothing."""
    result = simulate_with_load(
        UDP_STREAM_YAML.replace("FAULTS", "{at: 5s, link_down: m-1, for: 12s}"), tmp_path
    )
    takeover_s = float(result.failovers[0]["takeover_s"] or 0)
    log = result.workloads["logs"].log
    lost = log.start_ps[log.outcome != 0] / PS_PER_S
    one_way_s = 0.01
    assert {REQUEST_OUTCOMES[outcome] for outcome in log.outcome[log.outcome != 0]} == {"timeout"}
    assert 5 - one_way_s - 0.011 <= lost.min() <= 5 - one_way_s + 0.011
    assert lost.max() == pytest.approx(5 + takeover_s - one_way_s, abs=0.011)
    assert len(lost) == pytest.approx(100 * takeover_s, abs=2)


def test_rebooting_master_hands_over_vip_after_skew_time() -> None:
    """The master advertises priority 0, so the backup waits only (256 - 100) / 256 s."""
    changes = simulate_vip_moves(
        vrrp_scenario_yaml("", "faults: [{at: 2s, reboot: manager-1}]\n", "60s"), until_s=60
    )
    assert [node for _, node in changes] == ["manager-2", "manager-1"]
    assert changes[0][0] == pytest.approx(2 + 156 / 256, abs=0.01)


@pytest.mark.parametrize("weight", [0, -60])
def test_first_result_of_track_script_decides_after_boot(weight: int) -> None:
    """With keepalived 2.3.4, a script that failed from the start counted as failed after 0.1 s."""
    settings = f"track_script: [{{script: dockerd, interval: 2s, fall: 5, weight: {weight}}}]"
    faults = "faults: [{at: 5s, crash: manager-1, for: 10s}, {at: 6s, kill_daemon: manager-1}]"
    moves = simulate_vip_moves(vrrp_scenario_yaml(settings, faults, "90s"), until_s=90)
    assert [node for _, node in moves] == ["manager-2"]
