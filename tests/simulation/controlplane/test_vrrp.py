"""keepalived on the entry's nodes: against RFC 5798's formulas, a real keepalived, and what clients feel of a takeover.

The real one was recorded on three network namespaces (tests/data/keepalived). A measured value lies outside the simulated
1 to 99 % range with a probability of 2 %: the number outside is compared with the binomial at the 0.1 % level.
"""

from __future__ import annotations

import json
from pathlib import Path
from unittest.mock import patch

import numpy as np
import pytest
from scipy.stats import binom

from netsim.core.data_files import extract_values, load_data_table
from netsim.network.build import build_model
from netsim.results.records.run_record import REQUEST_OUTCOMES, RunRecord
from netsim.scenario.schema.ingress import DEFAULT_PRIORITY, TrackScript, VrrpSpec
from netsim.simulation.controlplane.faults.vrrp import VrrpGroup as Instances
from netsim.simulation.controlplane.faults.vrrp import (
    VrrpState,
    compute_master_down_ps,
    compute_skew_ps,
)
from netsim.simulation.coupling.fixed_point import simulate_with_control_plane
from netsim.simulation.dataplane.engine import DataPlane
from tests.helpers import SECOND_PS, load_scenario_text
from tests.simulation.controlplane.swarms import samples, silent, swarm, text

DATA = Path(__file__).parents[2] / "data" / "keepalived" / "takeover.jsonl"
SETS = {"v2": "advert_int: 1s", "v3": "version: 3, advert_int: 200ms"}
COUNT = 200


def entry(words: str, events: str, duration: str = "30s", workers: int = 1) -> str:
    """The managers hold the address, the first one by its priority."""
    head = f"""outside:
  load_balancer:
    nodes: [manager-1, manager-2, manager-3]
    vrrp: {{priorities: {{manager-1: 150, manager-2: 100, manager-3: 50}}, {words}}}
"""
    return text(head + events, workers=workers, duration=duration)


def holders(scenario: str, replication: int = 0, until: int = 30) -> list[tuple[float, str]]:
    """Who has the address from when on (s), after the clock's start; gossip has no say in it."""
    found = silent(swarm(scenario, replication=replication))
    found.env.run(until=until * SECOND_PS)
    return [(at / SECOND_PS, name) for at, name in found.journal.vip_holders if at >= 0]


def moves(scenario: str, replication: int = 0, until: int = 30) -> list[tuple[float, str]]:
    """Without the moments at which nobody has it."""
    return [(at, name) for at, name in holders(scenario, replication, until) if name]


def measured(name: str, case: str, number: str) -> np.ndarray:
    rows = [json.loads(line) for line in DATA.open()]
    return np.array([r[number] for r in rows if r.get("set") == name and r.get("case") == case])


def fits(real: np.ndarray, simulated: np.ndarray) -> None:
    """A loaded machine of two cores adds up to 50 ms to what it does (fork, netlink)."""
    seen = simulated + np.random.default_rng(1).uniform(0, 0.05, len(simulated))
    low, high = np.percentile(seen, [1, 99])
    outside = int(((real < low) | (real > high)).sum())
    assert len(real) == 12 and binom.sf(outside - 1, len(real), 0.02) > 0.001, (
        low,
        high,
        sorted(real),
    )


def test_the_intervals_are_those_of_the_rfcs() -> None:
    """RFC 5798, 6.1; RFC 3768, 6.1, whose skew is in seconds whatever the interval."""
    two, three = VrrpSpec(advert_int="2s"), VrrpSpec(version=3, advert_int="200ms")  # type: ignore[arg-type]
    assert compute_skew_ps(two, 100) == (256 - 100) * SECOND_PS // 256
    assert compute_skew_ps(three, 100) == (256 - 100) * SECOND_PS // 5 // 256
    assert compute_master_down_ps(two, 254) == 6 * SECOND_PS + 2 * SECOND_PS // 256
    assert compute_master_down_ps(three, 1) == 3 * SECOND_PS // 5 + 255 * SECOND_PS // 5 // 256
    assert compute_skew_ps(two, 255) < compute_skew_ps(two, 254)


def test_defaults_are_the_tables() -> None:
    found, words = extract_values(load_data_table("keepalived.yaml")), VrrpSpec()
    script = TrackScript(script="dockerd")
    assert found["priority"] == DEFAULT_PRIORITY == words.priority("anybody")
    assert found["advert_int_ps"] == words.advert_int
    assert found["garp_master_repeat"] == words.garp_master_repeat
    assert found["garp_master_delay_ps"] == words.garp_master_delay
    assert (found["script_interval_ps"], found["script_fall"], found["script_rise"]) == (
        script.interval,
        script.fall,
        script.rise,
    )


@pytest.mark.parametrize("name", SETS)
def test_a_cut_master_against_a_real_one(name: str) -> None:
    """Three intervals and the second's skew after the last advertisement, whose time is by chance."""
    cut = entry(SETS[name], "faults: [{at: 5s, link_down: manager-1}]\n", "9s")
    fits(measured(name, "cut", "takeover_s"), np.array(samples(cut, "takeover_s", COUNT)))
    scenario = entry(SETS[name], "faults: [{at: 5s, link_down: manager-1, for: 10s}]\n")
    # It comes back as a backup, takes no notice of a lower master, and takes over when its own clock runs out.
    back = [holders(scenario, k)[-1] for k in range(3)]
    assert {node for _, node in back} == {"manager-1"}
    fits(measured(name, "cut", "back_s"), np.array([at - 15 for at, _ in back]).repeat(20))


@pytest.mark.parametrize("name", SETS)
def test_a_failed_script_against_a_real_one(name: str) -> None:
    """The master says goodbye with priority 0, so only the skew is waited for."""
    words = SETS[name] + ", track_script: [{script: dockerd}]"
    scenario = entry(words, "faults: [{at: 5s, kill_daemon: manager-1}]\n", "9s")
    fits(measured(name, "script", "takeover_s"), np.array(samples(scenario, "takeover_s", COUNT)))
    real = measured(name, "script", "takeover_s") - measured(name, "script", "zero_s")
    skew = (
        compute_skew_ps(
            VrrpSpec(version=2) if name == "v2" else VrrpSpec(version=3, advert_int="200ms"), 100
        )
        / SECOND_PS
    )  # type: ignore[arg-type]
    assert (np.abs(real - skew) < 0.05).all()


def test_gratuitous_arps_come_at_once_and_after_five_seconds() -> None:
    """All of them are lost with the first set's loss of 1, so the router in front hears the second one."""
    rows = [json.loads(line) for line in DATA.open()]
    real = next(r["garps_s"] for r in rows if r.get("case") == "second garps")
    assert len(real) == 10
    assert max(real[:5]) < 0.1
    assert all(abs(at - 5) < 0.1 for at in real[5:])
    events = "{at: 5s, link_down: manager-1}, {at: 5s, link: manager-2, loss: 100%, one_way: true, for: 5s}"
    found = moves(entry(SETS["v3"], f"faults: [{events}]\n"))
    # manager-3 does not hear manager-2 and takes over, until it does; manager-2 answers it with its own.
    assert [node for _, node in found] == ["manager-3", "manager-2"]
    assert 10.5 < found[-1][0] < 10.8  # five seconds after it became master


def test_a_backup_of_a_higher_priority_waits_or_leaves_it() -> None:
    cut = "faults: [{at: 2s, link_down: manager-1, for: 6s}]\n"
    usual, left = holders(entry("", cut)), holders(entry("nopreempt: true", cut))
    late = holders(entry("preempt_delay: 10s", cut))
    assert usual[-1][1] == late[-1][1] == "manager-1"
    assert left[-1][1] == "manager-2"
    assert usual[-1][0] == pytest.approx(8 + 3 + 106 / 256, abs=0.01)
    # The delay begins with the first advertisement of the lower master; then its clock has to run out.
    assert 8 + 10 + 2 < late[-1][0] < 8 + 1 + 10 + 1 + 3.5


def test_the_router_in_front_asks_again_where_no_gratuitous_arp_comes() -> None:
    """All of them are lost, and the link is well again after that: half to one and a half of 30 s, 5 s, and three probes."""
    events = "{at: 5s, link_down: manager-1}, {at: 5s, link: manager-2, loss: 100%, one_way: true, for: 4s}"
    words = "garp_master_delay: 0s"
    scenario = (
        entry(words, f"faults: [{events}]\n", "60s")
        .replace(", manager-3]", "]")
        .replace(", manager-3: 50", "")
    )
    found = [moves(scenario, k, 60) for k in range(16)]
    assert all([node for _, node in one] == ["manager-2"] for one in found)
    took = np.array([one[0][0] - 5 for one in found])
    assert took.min() >= 15 + 8
    assert took.max() <= 45 + 8
    # A mean of 16 of a uniform width of 30 has a deviation of 2.2; four of them are exceeded once in 16,000.
    assert abs(took.mean() - 38) < 4 * 30 / 12**0.5 / 16**0.5


def test_weights_move_priorities() -> None:
    """150 - 60 is below 100, and 150 below 100 + 60: manager-2 takes no notice of it any more."""
    kill = "faults: [{at: 5s, kill_daemon: manager-1, for: 5s}]\n"
    for weight in (-60, 60):
        words = f"track_script: [{{script: dockerd, weight: {weight}, fall: 2, rise: 3}}]"
        found = moves(entry(words, kill))
        assert [node for _, node in found] == ["manager-2", "manager-1"], weight
        # Two runs fail, then three advertisements are missed; three runs succeed, and again.
        assert 5 + 1 + 2.4 < found[0][0] < 5 + 2 + 3.7
        assert 10 + 2 + 2.4 < found[1][0] < 10 + 3 + 3.7
    assert holders(entry("track_script: [{script: dockerd, weight: -40}]", kill)) == []


def test_a_manager_without_quorum_gives_the_address_up() -> None:
    cut = (
        "faults: [{at: 5s, partition: [[manager-1], [manager-2, manager-3, worker-1]], for: 40s}]\n"
    )
    words = "track_script: [{script: quorum}]"
    usual, quorum = (
        moves(entry("", cut, "80s"), until=80),
        moves(entry(words, cut, "80s"), until=80),
    )
    # The router in front believes whoever said last that he has it, which is the majority's in both.
    assert [node for _, node in usual] == [node for _, node in quorum] == ["manager-2", "manager-1"]
    # Without the script both sides have a master all the while; with it, manager-1 has first to follow a leader again.
    states = {}
    for name, scenario in {
        "usual": entry("", cut, "80s"),
        "quorum": entry(words, cut, "80s"),
    }.items():
        found = swarm(scenario)
        found.env.run(until=44 * SECOND_PS)
        assert found.vrrp is not None
        states[name] = found.vrrp.instances[0].state
    assert states == {"usual": VrrpState.MASTER, "quorum": VrrpState.FAULT}
    assert usual[-1][0] < 46
    assert quorum[-1][0] > 45 + 3


def test_two_masters_of_a_partition_become_one_when_it_heals() -> None:
    cut = (
        "faults: [{at: 5s, partition: [[manager-1], [manager-2, manager-3, worker-1]], for: 10s}]\n"
    )
    found = swarm(entry("", cut))
    assert found.vrrp is not None
    states = {}
    for at in (4, 12, 18):
        found.env.run(until=at * SECOND_PS)
        states[at] = [router.state for router in found.vrrp.instances]
    one = [VrrpState.MASTER, VrrpState.BACKUP, VrrpState.BACKUP]
    assert states[4] == states[18] == one
    assert states[12] == [
        VrrpState.MASTER,
        VrrpState.MASTER,
        VrrpState.BACKUP,
    ]
    # The router in front believes whoever said so last.
    said = [node for _, node in found.journal.vip_holders if node]
    assert said == ["manager-1", "manager-2", "manager-1"]
    assert found.failovers.records[0].milestones_s["takeover_s"] < 4


def test_the_highest_address_wins_between_equals_and_a_lone_holder_comes_back() -> None:
    same = entry("", "").replace("{manager-1: 150, manager-2: 100, manager-3: 50}", "{}")
    assert swarm(same).vrrp.holder == 2  # type: ignore[union-attr]
    alone = (
        entry("", "faults: [{at: 2s, crash: manager-1, for: 1ms}]\n", "60s")
        .replace("[manager-1, manager-2, manager-3]", "[manager-1]")
        .replace(", manager-2: 100, manager-3: 50", "")
    )
    found = holders(alone, until=60)
    assert [node for _, node in found] == ["", "manager-1"]
    assert found[1][0] == pytest.approx(2 + 30 + 3 + 106 / 256, abs=0.01)


def test_what_is_not_simulated_while_all_is_well_changes_nothing() -> None:
    """The same with every advertisement simulated. Loss apart, nothing is drawn after the start."""
    events = (
        "faults: [{at: 7s, link_down: manager-1, for: 4s}, {at: 20s, crash: manager-2, for: 1s}, "
        "{at: 70s, kill_daemon: manager-1, for: 3s}, {at: 83s, flap: manager-1, period: 7s, times: 2}]\n"
    )
    scenario = entry("track_script: [{script: dockerd, fall: 2}]", events, "120s")
    for replication in range(3):
        short = holders(scenario, replication, 120)
        with patch.object(Instances, "_is_stable", lambda self: False):
            whole = holders(scenario, replication, 120)
        assert short == whole
        assert len(short) >= 6


@pytest.mark.parametrize("replication", range(4))
def test_only_one_is_master_while_nothing_is_wrong(replication: int) -> None:
    """A property at any moment at which all nodes have been well for 10 s; random failures with seeds 0 to 3."""
    events = "faults: [{at: 1s, random: manager, mtbf: 100s, mttr: 5s}]\n"
    found = swarm(entry("version: 3, advert_int: 500ms", events, "600s"), replication=replication)
    assert found.vrrp is not None
    well = seen = 0
    for at in range(600):
        found.env.run(until=at * SECOND_PS)
        well = well + 1 if found.underlay.is_ideal and found.underlay.live.all() else 0
        if well > 10:
            seen += 1
            states = [router.state for router in found.vrrp.instances]
            assert states == [VrrpState.MASTER, VrrpState.BACKUP, VrrpState.BACKUP]
            assert found.vrrp.holder == 0
    assert seen > 50


LOADED = """netsim: 1
duration: 24s
warmup: 1s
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
  web: {replicas: 4, networks: [shop], ports: ['8080:80'], work: {cpu: 100us, io_wait: 50ms}, placement: {constraints: [node.role == worker]}}
load:
  anew: {from: outside, to: 'web:8080', rate: {constant: 50/s}, timeout: 1500ms, connection: new}
  kept: {from: outside, to: 'web:8080', users: 20, think_time: 100ms, response_size: 30KiB, timeout: 6s, connection: {pool: 20}}
faults: [FAULTS]
"""


def run(faults: str, folder: Path) -> RunRecord:
    scenario = load_scenario_text(LOADED.replace("FAULTS", faults), folder)
    return simulate_with_control_plane(
        DataPlane, scenario, build_model(scenario), 3, 0, keep_requests=True
    )


def fates(record: RunRecord, load: str, since: float, until: float) -> list[str]:
    log = record.workloads[load].log
    inside = (log.start_ps >= since * SECOND_PS) & (log.start_ps < until * SECOND_PS)
    return [REQUEST_OUTCOMES[fate] for fate in log.outcome[inside]]


def test_what_clients_feel_of_a_takeover(tmp_path: Path) -> None:
    """Dead from 5 s on. A new connection hangs, unless its SYN comes again after the takeover; what is open is reset when it
    says something after that, and what waits for an answer waits in vain. The address's way back resets all once more."""
    found = run("{at: 5s, link_down: m-1, for: 12s}", tmp_path)
    took = float(found.failovers[0]["takeover_s"] or 0)
    assert 2.6 < took < 3.7
    gone, there = 5.0, 5 + took
    assert set(fates(found, "anew", 0, gone - 0.2)) == {"completed"}
    # With a time-out of 1.5 s and one SYN more after 1 s, only the last 0.98 s before it can still make it.
    assert set(fates(found, "anew", gone + 0.01, there - 1.05)) == {"timeout"}
    assert set(fates(found, "anew", there - 0.95, there + 0.5)) == {"completed"}
    assert set(fates(found, "kept", 0, gone - 0.2)) == {"completed"}
    # 20 users, a connection each: requests into the void are sent again after 0.2, 0.6, 1.4, 3 s, and then there is a RST.
    lost = fates(found, "kept", gone - 0.2, there)
    assert lost.count("reset") + lost.count("timeout") == 20
    assert lost.count("reset") >= 15
    back = 17 + 3 + 106 / 256
    again = fates(found, "kept", there + 6.5, 24)
    # A new connection lasts 120 ms: only what is open just then is reset.
    assert set(fates(found, "anew", there + 1, back - 0.15)) == {"completed"}
    assert set(fates(found, "anew", back - 0.15, back)) == {"completed", "reset"}
    assert set(fates(found, "anew", back + 0.01, 24)) == {"completed"}
    assert again.count("reset") == 20
    assert set(again) == {"completed", "reset"}
    log = found.workloads["kept"].log
    resets = (
        log.start_ps[
            (log.outcome == REQUEST_OUTCOMES.index("reset")) & (log.start_ps > 10 * SECOND_PS)
        ]
        / SECOND_PS
    )
    assert back - 0.2 < resets.min()
    assert resets.max() < back + 0.3


STREAM = LOADED.replace(
    "ports: ['8080:80']", "ports: ['8080:80', {published: 514, target: 514, protocol: udp}]"
).replace(
    "load:\n",
    "load:\n  logs: {from: outside, to: 'web:514', rate: {constant: 100/s}, datagram: 300B, flows: 10}\n",
)


def test_datagrams_to_the_address_are_lost_while_nobody_has_it_and_then_balanced_anew(
    tmp_path: Path,
) -> None:
    """A socket knows of nothing: what it sends is lost from the fault until it is sent to the new holder, which makes entries of
    its own. When the address goes back, nothing is lost."""
    scenario = load_scenario_text(
        STREAM.replace("FAULTS", "{at: 5s, link_down: m-1, for: 12s}"), tmp_path
    )
    found = simulate_with_control_plane(
        DataPlane, scenario, build_model(scenario), 3, 0, keep_requests=True
    )
    took = float(found.failovers[0]["takeover_s"] or 0)
    log = found.workloads["logs"].log
    lost = log.start_ps[log.outcome != 0] / SECOND_PS
    half = 0.01  # of a round trip
    assert {REQUEST_OUTCOMES[fate] for fate in log.outcome[log.outcome != 0]} == {"timeout"}
    assert 5 - half - 0.011 <= lost.min() <= 5 - half + 0.011
    assert lost.max() == pytest.approx(5 + took - half, abs=0.011)
    assert len(lost) == pytest.approx(100 * took, abs=2)


def test_a_master_that_reboots_hands_the_address_over() -> None:
    """It says that it ends: a backup waits for its skew time of (256 - 100) / 256 s, not for three advertisements."""
    found = moves(entry("", "faults: [{at: 2s, reboot: manager-1}]\n", "60s"), until=60)
    assert [node for _, node in found] == ["manager-2", "manager-1"]
    assert found[0][0] == pytest.approx(2 + 156 / 256, abs=0.01)
