"""Overlays without swarm mode: what each store's time-outs lead to, and what needs the store at all."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from netsim.network.build import build_model
from netsim.network.limits import check_limits
from netsim.results.records.run_record import REQUEST_OUTCOMES, RunRecord
from netsim.scenario.problems import ScenarioError
from netsim.simulation.controlplane.outcomes import evaluate_outcomes
from netsim.simulation.controlplane.simulate import build_swarm, simulate_control_plane
from netsim.simulation.coupling.fixed_point import simulate_with_control_plane as loaded
from netsim.simulation.dataplane.commands import NEVER_PS, CommandKind
from netsim.simulation.dataplane.engine import DataPlane
from tests.helpers import SECOND_PS, load_scenario_text
from tests.simulation.controlplane.swarms import samples

TEXT = """netsim: 1
duration: {duration}
warmup: 1s
nodes:
  host: {{count: {hosts}, cores: 4}}
  store: {{count: 3, cores: 2, labels: {{tier: store}}}}
cluster_store: {{kind: {kind}, nodes: [store-*]}}
networks: {{shop: {{driver: overlay}}}}
containers:
  web: {{node: host-1, networks: [shop]}}
  late: {{node: host-2}}
{rest}
"""
KINDS = ("consul", "etcd", "zookeeper")


def runs(
    tmp_path: Path, kind: str, rest: str, duration: str = "70s", count: int = 25
) -> list[RunRecord]:
    scenario = load_scenario_text(
        TEXT.format(kind=kind, rest=rest, hosts=4, duration=duration), tmp_path
    )
    model = build_model(scenario)
    return [simulate_control_plane(scenario, model, 1, k) for k in range(count)]


def times(kind: str, fault: str, number: str) -> list[float]:
    """A number of one fault in 25 replications."""
    rest = f"faults: [{{at: 1s, crash: {fault}}}]"
    return samples(TEXT.format(kind=kind, rest=rest, hosts=4, duration="70s"), number, 25)


@pytest.mark.parametrize(
    ("kind", "low", "high"),
    [("consul", 40, 60), ("etcd", 40, 60.5), ("zookeeper", 20 / 3, 12)],
)
def test_a_dead_engine_is_forgotten_when_its_key_expires(
    kind: str, low: float, high: float
) -> None:
    """Registered every 20 s with a TTL of 60 s, its key has 40 to 60 s left; ZooKeeper's session 2/3 to all of 10 s, and the
    next tick. Each comes near both ends (none of 25 draws in one of the outer quarters: 0.75**25)."""
    found = times(kind, "host-3", "node_down_s")
    assert min(found) >= low
    assert max(found) <= high + 0.1
    width = high - low
    assert min(found) < low + width / 4
    assert max(found) > high - width / 4


@pytest.mark.parametrize(
    ("kind", "low", "high"), [("consul", 9.5, 39), ("etcd", 0.8, 4.2), ("zookeeper", 8, 13)]
)
def test_a_store_without_its_leader_elects_another(kind: str, low: float, high: float) -> None:
    """The first follower's time-out, 1 to 1.9 or 10 s, counted from the last heartbeat in ticks, of which one may
    have passed and one is not yet full; another round where votes split (one in some dozen of three), for ZooKeeper at once. Consul's other
    follower refuses its vote until its own timer has ended: two rounds of 5 to 9.5 s and more. With a real one the first
    success after the loss came after 14.9 s (12.7 to 21.3, n = 8), of which a join takes 0.62 s."""
    found = times(kind, "leader", "leader_elected_s")
    assert low <= min(found)
    assert max(found) <= high
    assert np.median(found) <= (low + 1) * 2
    if kind == "consul":
        assert np.median(found) + 0.62 == pytest.approx(14.9, rel=0.1)


@pytest.mark.parametrize("kind", KINDS)
def test_without_the_store_nobody_joins_and_nobody_is_forgotten(tmp_path: Path, kind: str) -> None:
    rest = """faults: [{at: 10s, crash: tier=store}, {at: 20s, crash: host-3}]
operations: [{at: 30s, connect: {late: shop}}]"""
    for record in runs(tmp_path, kind, rest, "70s", 5):
        lines = [(line["what"], line["who"]) for line in record.timeline]
        assert ("refused", "connect late") in lines
        assert not {"connected", "node down"} & {what for what, _ in lines}
        assert record.failovers[2]["recovered_s"] is None


@pytest.mark.parametrize("kind", KINDS)
def test_one_lost_node_of_three_is_no_loss(tmp_path: Path, kind: str) -> None:
    """A follower dies: the other two commit, so a container joins as ever: `docker network connect` took 0.45 s (0.38 to 0.95) with etcd, 0.62 s
    (0.48 to 1.55) with Consul."""
    rest = """faults: [{at: 10s, crash: random(store)}]
operations: [{at: 60s, connect: {late: shop}}]"""
    for record in runs(tmp_path, kind, rest, "70s", 5):
        joined = next(
            float(str(line["t_s"])) for line in record.timeline if line["what"] == "connected"
        )
        assert 60.38 < joined < 60.7


JOINING = """operations: [{at: 2s, connect: {late: shop}}]
load:
  users: {from: outside, to: "web:8080", rate: {constant: 100/s}, timeout: 4s}
"""


@pytest.mark.parametrize("seed", range(3))
def test_the_first_packets_to_a_new_address_wait_for_its_lookup(tmp_path: Path, seed: int) -> None:
    """The store tells the name within milliseconds and Serf the address up to a second later. What is sent meanwhile is
    lost, and its connection is tried again after a second; before, the name is unknown; afterwards all is as usual."""
    text = TEXT.format(kind="etcd", rest=JOINING, hosts=4, duration=f"6s\nseed: {seed}")
    text = text.replace(
        "web: {node: host-1, networks: [shop]}",
        'web: {node: host-1, networks: [shop], ports: ["8080:80"], work: {workers: 500}, calls: [{to: late, connection: new}]}',
    )
    scenario = load_scenario_text(text, tmp_path)
    model = build_model(scenario)
    log = loaded(DataPlane, scenario, model, seed, 0, keep_requests=True).workloads["users"].log
    start, took = log.start_ps / 1e12, (log.finish_ps - log.start_ps) / 1e12
    fates = [REQUEST_OUTCOMES[int(fate)] for fate in log.outcome]
    early = [fate for fate, at in zip(fates, start, strict=True) if at < 1.9]
    assert early
    assert all(fate != "completed" for fate in early)
    later = [(fate, spent) for fate, at, spent in zip(fates, start, took, strict=True) if at > 2.25]
    assert {fate for fate, _ in later} == {"completed"}
    waited = [spent for _, spent in later if spent > 0.5]
    assert waited
    assert all(1.0 < spent < 1.2 for spent in waited)


def test_containers_need_no_attachable_overlay_and_no_balancer_has_an_address(
    tmp_path: Path,
) -> None:
    model = build_model(
        load_scenario_text(TEXT.format(kind="etcd", rest="", hosts=2, duration="9s"), tmp_path)
    )
    plan = model.networks["shop"]
    assert not plan.load_balancer_ips
    assert not plan.vips
    assert "shop" in model.tasks["web"].addresses
    assert plan.subnet == "10.0.0.0/24"  # no network of a mesh takes it


# What real engines did (20.10.24 with etcd, 20.10.5 with Consul; three of each, in network namespaces of one machine).


def joined(records: list[RunRecord], what: str = "connected") -> list[float]:
    """When a container joined or was refused (s)."""
    return [float(str(line["t_s"])) for r in records for line in r.timeline if line["what"] == what]


def test_who_joins_as_etcd_loses_its_leader_waits_out_a_request(tmp_path: Path) -> None:
    """After 4.0 s (3.7 to 5.0, n = 8), never refused; Consul refuses at once."""
    rest = """faults: [{at: 10s, crash: leader}]
operations: [{at: 10100ms, connect: {late: shop}}]"""
    found = joined(runs(tmp_path, "etcd", rest, "20s", 10))
    assert len(found) == 10
    assert all(3.3 < at - 10.1 < 5 for at in found)
    assert joined(runs(tmp_path, "consul", rest, "20s", 3), "refused") == pytest.approx([10.2] * 3)


@pytest.mark.parametrize(
    ("kind", "lost", "verb", "after_s"),
    [
        ("etcd", "majority", "connect", 6.2),
        ("etcd", "majority", "disconnect", 3.1),
        ("etcd", "ports", "connect", 0.1),
        ("etcd", "links", "connect", 18.1),
        ("consul", "majority", "connect", 0.1),
        ("consul", "links", "connect", 35),
    ],
)
def test_without_the_store_who_joins_is_refused_after(
    tmp_path: Path, kind: str, lost: str, verb: str, after_s: float
) -> None:
    """Two of three members killed, all of them, or all their links cut."""
    faults = {
        "majority": "{at: 2s, kill_daemon: store-1}, {at: 2s, kill_daemon: store-2}",
        "ports": "{at: 2s, kill_daemon: tier=store}",
        "links": "{at: 2s, link_down: tier=store}",
    }[lost]
    who = "late" if verb == "connect" else "web"
    rest = f"faults: [{faults}]\noperations: [{{at: 20s, {verb}: {{{who}: shop}}}}]"
    (at,) = joined(runs(tmp_path, kind, rest, "60s", 1), "refused")
    assert at - 20 == pytest.approx(after_s, abs=0.05)


def test_names_are_heard_when_the_watch_is_begun_anew(tmp_path: Path) -> None:
    """Twenty seconds after it broke, then each twenty: etcd was away for 17.9 s, a name came 2.3 s after its return."""
    rest = """faults: [{at: 10s, kill_daemon: tier=store, for: 22s}]
operations: [{at: 40s, connect: {late: shop}}]"""
    world = build_swarm(
        build_model(
            load_scenario_text(
                TEXT.format(kind="etcd", rest=rest, hosts=4, duration="70s"), tmp_path
            )
        ),
        1,
        0,
    )
    world.env.run(until=60 * SECOND_PS)
    (change,) = [
        c
        for c in world.journal.commands
        if c.kind == CommandKind.DNS_RECORD_ADD and c.subject == "late"
    ]
    heard = [change.times_ps[world.underlay.index[f"host-{k}"]] / SECOND_PS for k in (1, 2, 3, 4)]
    assert heard == pytest.approx([50, 40.25, 50, 50], abs=0.05)
    assert world.failovers.records[-1].milestones_s["recovered_s"] == pytest.approx(
        10, abs=0.3
    )  # not before all have heard it


DEAD = """faults: [{at: 5s, crash: host-1}{more}]
operations: [{at: 10s, disconnect: {{web: shop}}}, {at: 15s, connect: {{late: shop}}}]"""


def fixed(text: str) -> str:
    """The same with one address that both containers ask for, in turn."""
    asks = "{shop: {ipv4_address: 10.1.0.9}}"
    text = text.replace("driver: overlay", "driver: overlay, subnet: 10.1.0.0/24")
    return text.replace("networks: [shop]", f"networks: {asks}").replace(
        "{late: shop}", f"{{late: {asks}}}"
    )


@pytest.mark.parametrize("asked", [False, True])
@pytest.mark.parametrize("restarted", [False, True])
def test_a_dead_hosts_address_is_not_reached_elsewhere(
    tmp_path: Path, restarted: bool, asked: bool
) -> None:
    """None of 735 pings in 150 s from a host that had known the dead one; after dockerd was restarted there all."""
    more = ", {at: 20s, kill_daemon: host-3, for: 1s}" if restarted else ""
    rest = DEAD.replace("{more}", more).replace("{{", "{").replace("}}", "}")
    text = TEXT.format(kind="etcd", rest=rest, hosts=4, duration="80s")
    world = build_swarm(
        build_model(load_scenario_text(fixed(text) if asked else text, tmp_path)), 1, 0
    )
    world.env.run(until=75 * SECOND_PS)
    (change,) = [
        c
        for c in world.journal.commands
        if c.kind == CommandKind.FDB_ENTRY_ADD and c.subject == "late"
    ]
    reached = {
        k for k in (2, 3, 4) if change.times_ps[world.underlay.index[f"host-{k}"]] != NEVER_PS
    }
    assert reached == ({3} if restarted else set())  # its own host has it anyway
    assert evaluate_outcomes(world)[2].cause.code == "old_address"
    assert evaluate_outcomes(world)[0].cause is None  # what it left has been taken away


def test_an_address_is_asked_for_only_when_it_is_free(tmp_path: Path) -> None:
    rest = DEAD.replace("{more}", "").replace("{{", "{").replace("}}", "}")
    text = fixed(TEXT.format(kind="etcd", rest=rest, hosts=4, duration="80s"))
    with pytest.raises(ScenarioError, match="ipv4_address|connect"):
        load_scenario_text(text.replace("at: 10s, disconnect", "at: 20s, disconnect"), tmp_path)


def test_a_dead_hosts_containers_keep_name_and_address(tmp_path: Path) -> None:
    """For 150 s, until the trial's end."""
    rest = "faults: [{at: 5s, crash: host-1}]"
    world = build_swarm(
        build_model(
            load_scenario_text(
                TEXT.format(kind="etcd", rest=rest, hosts=2, duration="80s"), tmp_path
            )
        ),
        1,
        0,
    )
    world.env.run(until=75 * SECOND_PS)
    (found,) = evaluate_outcomes(world)
    assert found.cause.code == "endpoints_stay"
    assert {"gossip_removed_s", "recovered_s"} <= found.missed_milestones


def test_after_a_power_cut_an_overlays_container_stays_exited(tmp_path: Path) -> None:
    """4 of 4, though it is to restart always, and nothing else joins there; until dockerd is restarted once more. An orderly reboot
    is fine, unless the store is away."""
    always = TEXT.replace("web: {{node: host-1,", "web: {{node: host-1, restart: always,")
    cases = {
        "{at: 2s, crash: host-1, for: 1s}": ["stays exited"],
        "{at: 2s, crash: host-1, for: 1s}, {at: 40s, kill_daemon: host-1, for: 1s}": [
            "stays exited",
            "started again",
        ],
        "{at: 2s, reboot: host-1}": ["exited", "started again"],
        "{at: 1s, crash: tier=store}, {at: 2s, reboot: host-1}": ["exited", "stays exited"],
    }
    for faults, expected in cases.items():
        text = always.format(kind="etcd", rest=f"faults: [{faults}]", hosts=4, duration="60s")
        scenario = load_scenario_text(text, tmp_path)
        record = simulate_control_plane(scenario, build_model(scenario), 1, 0)
        assert [line["what"] for line in record.timeline if line["who"] == "web"] == expected


@pytest.mark.parametrize("kind", ["zookeeper", "etcd", "consul"])
def test_check_lists_store_failures_that_are_not_simulated(kind: str, tmp_path: Path) -> None:
    text = TEXT.format(kind=kind, rest="", hosts=2, duration="9s")
    limits = check_limits(build_model(load_scenario_text(text, tmp_path), audit=True))
    (limit,) = (limit for limit in limits if limit.id == "not-modelled.store")
    assert limit.detail.params == {"kind": kind}
