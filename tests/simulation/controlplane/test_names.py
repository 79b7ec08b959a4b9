"""Names and ports in mode host beside faults and operations: what clients that look up addresses feel, and those that keep them.

Sources: moby's rmServiceBinding (a row that is disabled takes its address out of DNS, the 2 s of drain before SIGTERM; the name of
a virtual address goes with the last row), swarmkit's nodeinfo (a port is free when its task has ended), TCP (nobody listens: RST).
"""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.network.build import build_model
from netsim.results.records.run_record import REQUEST_OUTCOMES, RequestLog, RunRecord
from netsim.scenario.schema.ingress import LoadBalancerHealthcheck
from netsim.simulation.controlplane.faults.lb_health_checks import run_health_checks
from netsim.simulation.coupling.fixed_point import simulate_with_control_plane
from netsim.simulation.coupling.host_ports import HostPortTarget, _build_listing_commands
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.engine import DataPlane
from tests.helpers import SECOND_PS, load_scenario_text

TEXT = """netsim: 1
duration: 20s
warmup: 1s
nodes: {m: {role: manager, cores: 4}, w: {count: 4, cores: 4}}
networks: {shop: {attachable: true}}
services:
  rr: {replicas: 8, endpoint_mode: dnsrr, networks: [shop], image: {name: rr, shutdown_time: 1s}, work: {cpu: 100us}, placement: {constraints: [node.role == worker]}}
  vip: {replicas: 4, networks: [shop], image: {name: vip, shutdown_time: 1s}, work: {cpu: 100us}, placement: {constraints: [node.role == worker]}}
containers: {a: {node: m-1, networks: [shop]}, b: {node: m-1, networks: [shop]}}
load:
  asks: {from: a, to: rr, rate: {constant: RATE/s}, timeout: 500ms, connection: new}
  keeps: {from: b, to: rr, rate: {constant: RATE/s}, timeout: 500ms, connection: new, dns: {cache: true}}
  tasks: {from: a, to: tasks.vip, rate: {constant: RATE/s}, timeout: 500ms, connection: new}
  named: {from: b, to: vip, rate: {constant: RATE/s}, timeout: 500ms, connection: new}
"""
PORTS = """netsim: 1
duration: 30s
warmup: 1s
nodes: {m: {role: manager, cores: 4}, w: {count: 4, cores: 4}}
outside: {rtt: 1ms, load_balancer: {nodes: [w-1, w-2, w-3, w-4], check: CHECK}}
networks: {shop: {}}
services:
  web: {replicas: REPLICAS, networks: [shop], ports: [{published: 8080, target: 80, mode: host}], image: {name: web, shutdown_time: 1s}, work: {cpu: 100us}, placement: {constraints: [node.role == worker]}}
load: {users: {from: outside, to: 'web:8080', rate: {constant: RATE/s}, timeout: 500ms, connection: new}}
"""
EVERY_2_S = "{interval: 2s, failures: 3, timeout: 1s}"


def record(text: str, folder: Path, rate: int = 50, seed: int = 3) -> RunRecord:
    scenario = load_scenario_text(text.replace("RATE", str(rate)), folder)
    return simulate_with_control_plane(
        DataPlane, scenario, build_model(scenario), seed, 0, keep_requests=True
    )


def ports(event: str, replicas: int = 3, check: str = EVERY_2_S) -> str:
    return PORTS.replace("CHECK", check).replace("REPLICAS", str(replicas)) + event


def fates(log: RequestLog, since: float = 0, until: float = 1e9) -> set[str]:
    when = (log.start_ps >= since * SECOND_PS) & (log.start_ps < until * SECOND_PS)
    return {REQUEST_OUTCOMES[int(fate)] for fate in log.outcome[when]}


def wrong(log: RequestLog, fate: str | None = None) -> list[float]:
    """When the requests began that failed (s)."""
    bad = log.outcome != 0 if fate is None else log.outcome == REQUEST_OUTCOMES.index(fate)
    return [float(at) / SECOND_PS for at in log.start_ps[bad]]


def test_who_looks_up_meets_the_dead_until_gossip_takes_their_addresses(tmp_path: Path) -> None:
    found = record(TEXT + "faults: [{at: 5s, crash: w-2}]\n", tmp_path)
    (view,) = found.removed_by_node_s
    gone = 5 + view["m-1"]  # both containers are on m-1
    for name, share in (("asks", 2 / 8), ("tasks", 1 / 4)):
        log = found.workloads[name].log
        times = wrong(log)
        assert fates(log) == {"completed", "timeout"}
        # What begins within a time-out before the crash may be caught by it.
        assert min(times) > 4.4 and max(times) < gone and max(times) > gone - 1, name
        # A share of some 300 lookups: five standard deviations, one false alarm in a million.
        tries = 50 * (gone - 5)
        assert (
            abs(sum(at >= 5 for at in times) - share * tries)
            < 5 * (share * (1 - share) * tries) ** 0.5
        )


def test_who_keeps_an_answer_keeps_a_dead_address(tmp_path: Path) -> None:
    """One client has one address: all of its requests fail from the crash on, or none does; both come about."""
    model, seen = build_model(load_scenario_text(TEXT.replace("RATE", "50"), tmp_path)), set()
    for seed in range(5, 10):
        found = record(TEXT + "faults: [{at: 5s, crash: w-2}]\n", tmp_path, seed=seed)
        log = found.workloads["keeps"].log
        after = log.start_ps >= 5 * SECOND_PS
        failing = int((log.outcome[after] != 0).sum())
        assert failing in (0, int(after.sum()))
        served = {t: found.resources[f"rr.{t}/workers"].served for t in range(1, 9)}
        kept = max(
            served, key=lambda task: served[task]
        )  # it has its share of who looks up, and 50/s besides
        assert (model.tasks[f"rr.{kept}"].node.name == "w-2") == bool(failing)
        seen.add(bool(failing))
    assert seen == {True, False}


def test_a_stop_takes_the_address_out_of_dns_before_sigterm(tmp_path: Path) -> None:
    """Who looks up loses nothing; who keeps the address of a task that ends is refused, and then not answered."""
    found = record(TEXT + "operations: [{at: 3s, scale: {rr: 1}}]\n", tmp_path)
    assert not wrong(found.workloads["asks"].log)
    kept = [
        record(TEXT + "operations: [{at: 3s, scale: {rr: 1}}]\n", tmp_path, seed=s)
        for s in (3, 4, 5)
    ]
    bad = [log for r in kept if wrong(log := r.workloads["keeps"].log)]
    assert bad  # each keeps one of the seven that end with 7/8
    for log in bad:
        assert min(wrong(log)) > 5
        assert fates(log, 0, 5) == {"completed"}
        assert fates(log, 8) == {"timeout"}
        assert "refused" in fates(log, 5, 8)


def test_a_virtual_addresss_name_is_there_until_its_last_row_is_gone(tmp_path: Path) -> None:
    """The addresses of tasks go with weight 0; with the virtual one IPVS refuses for the 2 s of drain and the stop."""
    found = record(
        TEXT + "operations: [{at: 2s, scale: {vip: 0}}, {at: 12s, scale: {vip: 3}}]\n", tmp_path
    ).workloads
    one, other = found["named"].log, found["tasks"].log
    assert fates(one) == {"completed", "no_backend", "dns"}
    assert fates(other) == {"completed", "dns"}
    refused, unknown = wrong(one, "no_backend"), wrong(one, "dns")
    assert min(wrong(other)) == pytest.approx(min(refused), abs=0.3)
    # 2 s of drain, 1 s to stop, and the work of it.
    assert 3 < min(unknown) - min(refused) < 6
    assert max(refused) < max(unknown)
    back = max(wrong(other))
    assert 12 < back < 16
    assert max(unknown) == pytest.approx(back, abs=0.3)


def test_a_lookup_costs_what_its_records_cost_at_that_time(tmp_path: Path) -> None:
    text = (
        TEXT.replace("work: {cpu: 100us}", "work: {cpu: 1us}")
        + "operations: [{at: 3s, scale: {rr: 1}}]\n"
    )
    log = record(text, tmp_path, rate=5).workloads["asks"].log
    cost = (
        build_model(load_scenario_text(text.replace("RATE", "5"), tmp_path))
        .nodes["m-1"]
        .profile.cost("dns.answer")
    )
    paid = [split["dns.answer"] for split in log.split]
    assert paid[0] == cost.fixed_ps + 8 * cost.per_packet_ps
    assert paid[-1] == cost.fixed_ps + cost.per_packet_ps


ASKED = """netsim: 1
duration: 40s
warmup: 2s
runs: 2
nodes: {m: {role: manager, cores: 4}, w: {count: 4, cores: 4}}
networks: {shop: {}}
services:
  web: {replicas: 4, networks: [shop], ports: ["8080:80"], placement: {constraints: [node.role == manager]}, work: {cpu: 1ms}, calls: [{to: rr, timeout: 500ms}, {to: tasks.vip, timeout: 500ms}]}
  rr: {replicas: 8, endpoint_mode: dnsrr, networks: [shop], placement: {constraints: [node.role == worker]}, work: {cpu: 2ms}}
  vip: {replicas: 4, networks: [shop], placement: {constraints: [node.role == worker]}, work: {cpu: 2ms}}
load: {users: {from: outside, to: "web:8080", rate: {poisson: 100/s}, connection: new, timeout: 2s}}
faults: [{at: 10s, crash: w-2}]
"""


def test_a_port_whose_task_is_killed_is_refused_until_the_entry_has_seen_it(tmp_path: Path) -> None:
    """A third of the connections is refused, by the task's namespace and then by the node, for three checks of 2 s at the most,
    and all is well as soon as the new task listens, on whatever node that is."""
    found = record(ports("faults: [{at: 5s, kill_task: web.1}]\n"), tmp_path)
    log = found.workloads["users"].log
    times = wrong(log)
    assert fates(log) <= {"completed", "refused", "reset"}
    assert 5 <= min(times) < 5.2
    assert 8.9 < max(times) < 9.1
    assert len(times) == pytest.approx(50 * (max(times) - 5) / 3, abs=3)
    new = [
        name for name in found.resources if name.startswith("web.") and name.endswith("/workers")
    ]
    assert len(new) == 3  # later tasks have no station of their own


def test_a_dead_nodes_port_is_silent_until_the_entry_has_seen_it(tmp_path: Path) -> None:
    log = record(ports("faults: [{at: 5s, crash: w-2}]\n"), tmp_path).workloads["users"].log
    assert fates(log) == {"completed", "timeout"}
    assert min(wrong(log)) > 4.4
    assert 9.8 < max(wrong(log)) <= 10


def test_without_a_check_the_list_stays_as_it_is(tmp_path: Path) -> None:
    """The replacement of a drained node's task is on the fourth node, which is not in the list."""
    drained = "operations: [{at: 2s, drain: w-1}]\n"
    log = record(ports(drained, check="none"), tmp_path).workloads["users"].log
    late = wrong(log)
    assert fates(log, 10) == {"completed", "refused"}
    assert max(late) > 29.5
    assert sum(at >= 10 for at in late) == pytest.approx(50 * 20 / 3, abs=3)
    seen = record(ports(drained), tmp_path).workloads["users"].log
    assert max(wrong(seen)) < 12
    assert fates(seen, 12) == {"completed"}


@pytest.mark.parametrize("order", ["stop-first", "start-first"])
def test_a_new_task_waits_for_its_nodes_port(order: str, tmp_path: Path) -> None:
    """On four nodes four tasks have all ports. stop-first puts the new one where the old one was; start-first never ends, since
    no node has a free port, as in a real swarm (host-mode port already in use)."""
    update = f"{{web: {{work: {{cpu: 300us}}, update_config: {{order: {order}, parallelism: 1}}}}}}"
    found = record(ports(f"operations: [{{at: 1s, update: {update}}}]\n", replicas=4), tmp_path)
    began = [row for row in found.timeline if row["what"] == "running"]
    if order == "start-first":
        assert not began
        assert not wrong(found.workloads["users"].log)
        return
    ended = [row for row in found.timeline if row["what"] == "shutdown"]
    assert len(began) >= 3
    for old, new in zip(ended, began, strict=False):
        assert old["detail"] == new["detail"]
        assert float(old["t_s"]) < float(new["t_s"])
    assert fates(found.workloads["users"].log) <= {"completed", "refused"}


def test_the_entrys_checks_of_a_port() -> None:
    """A task listens for 10 s, its successor from 20 s on; the node is not reached from 30 to 31 and from 40 s on."""
    place = HostPortTarget(
        tasks=[(0, "old"), (20 * SECOND_PS, "new")],
        listening_periods=[(0, 10 * SECOND_PS), (20 * SECOND_PS, 10**9 * SECOND_PS)],
        outage_periods=[(30 * SECOND_PS, 31 * SECOND_PS), (40 * SECOND_PS, 10**9 * SECOND_PS)],
        is_initially_listed=True,
    )
    check = LoadBalancerHealthcheck.model_validate(
        {"interval": "2s", "failures": 3, "timeout": "1s"}
    )
    told = list(run_health_checks(place, check, SECOND_PS // 1000, 0, 60 * SECOND_PS))
    # Refusals come back after a round trip (checks at 10, 12, 14 s), silence after the time-out (40, 42, 44 s).
    assert told == [
        (14 * SECOND_PS + SECOND_PS // 1000, False),
        (20 * SECOND_PS + SECOND_PS // 1000, True),
        (45 * SECOND_PS, False),
    ]
    rows = [(row.kind, row.subject, row.at_ps) for row in _build_listing_commands(place, told, 0)]
    assert rows == [
        (CommandKind.HOST_PORT_REMOVE, "new", 0),
        (CommandKind.HOST_PORT_REMOVE, "old", 14 * SECOND_PS + SECOND_PS // 1000),
        (CommandKind.HOST_PORT_ADD, "new", 20 * SECOND_PS + SECOND_PS // 1000),
        (CommandKind.HOST_PORT_REMOVE, "new", 45 * SECOND_PS),
    ]
    (first, *swap) = _build_listing_commands(
        HostPortTarget(tasks=[(0, "old"), (20 * SECOND_PS, "new")], is_initially_listed=True), [], 0
    )
    assert first == DataPlaneCommand(CommandKind.HOST_PORT_REMOVE, "new", 0)
    assert [(row.kind, row.subject) for row in swap] == [
        (CommandKind.HOST_PORT_REMOVE, "old"),
        (CommandKind.HOST_PORT_ADD, "new"),
    ]
