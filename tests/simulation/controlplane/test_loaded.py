"""What clients feel of faults and operations.

Sources: what a real swarm did (docs/model.md): a dead node's tasks hang until gossip drops its rows, a killed task
refuses, a stop or an update loses no short request because weight 0 comes 2 s before SIGTERM.
"""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from netsim.network.build import build_model, with_runtime_tasks
from netsim.results.metrics.failovers import compute_failover_metrics
from netsim.results.records.run_record import REQUEST_OUTCOMES, RequestLog, RunRecord
from netsim.simulation.controlplane.faults.lb_health_checks import build_node_check_commands
from netsim.simulation.controlplane.managers.store import TaskState
from netsim.simulation.controlplane.simulate import build_swarm
from netsim.simulation.coupling.fixed_point import simulate_with_control_plane
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.engine import DataPlane
from tests.helpers import SECOND_PS, load_scenario_text

TEXT = """netsim: 1
duration: 20s
warmup: 1s
nodes:
  m: {role: manager, count: 1, cores: 4}
  w: {count: 4, cores: 4, labels: {rack: [a, b]}}
outside: {load_balancer: {nodes: [m-1], healthcheck: none}}
networks: {shop: {}, more: {}}
services: {web: {replicas: 8, networks: [shop], ports: ['8080:80'], image: {name: web, shutdown_time: 1s}, work: {cpu: 100us}, placement: {constraints: [node.role == worker]}}}
load: {users: {from: outside, to: 'web:8080', rate: {constant: 50/s}, timeout: 500ms, connection: new}}
"""


def events(faults: str = "", operations: str = "", duration: int = 20, rate: int = 50) -> str:
    text = TEXT.replace("duration: 20s", f"duration: {duration}s").replace("50/s", f"{rate}/s")
    return (
        text
        + (f"faults: [{faults}]\n" if faults else "")
        + (f"operations: [{operations}]\n" if operations else "")
    )


def record(text: str, folder: Path, replication: int = 0) -> RunRecord:
    scenario = load_scenario_text(text, folder)
    return simulate_with_control_plane(
        DataPlane, scenario, build_model(scenario), 3, replication, keep_requests=True
    )


def log(text: str, folder: Path) -> RequestLog:
    return record(text, folder).workloads["users"].log


def failed(found: RequestLog) -> list[float]:
    """When the requests began that failed (s)."""
    return [float(at) / SECOND_PS for at in found.start_ps[found.outcome != 0]]


LINKS = (
    "{at: 2s, link: w-1, loss: 20%, delay: 2ms, one_way: true, for: 5s}, {at: 8s, flap: w-3, period: 2s, times: 2}, "
    "{at: 9s, steal: w-1, share: 50%, for: 3s}, {at: 11s, link: w-4, rate: 1Mbit, delay: 1ms, for: 3s}, "
    "{at: 15s, switch_down: true, for: 1s}"
)
SIDES = "[[w-1, w-2], [m-1, w-3, w-4]]"
ACTS = "{at: 1s, scale: {web: 10}}, {at: 3s, drain: w-2}, {at: 15s, activate: w-2}, {at: 17s, scale: {web: 3}}"


def test_requests_to_a_dead_node_hang_until_its_rows_are_gone(tmp_path: Path) -> None:
    """2 of 8 tasks are gone: round robin gives them every fourth connection, and none after the rows are gone."""
    found = record(events("{at: 5s, crash: w-2}"), tmp_path)
    removed = found.failovers[0]["gossip_removed_s"]
    assert removed is not None
    assert 4 < float(removed) < 10
    wrong = failed(found.workloads["users"].log)
    assert min(wrong) >= 4.5
    assert max(wrong) <= 5 + float(removed)
    during = sum(at >= 5 for at in wrong) / 50
    # The entry's own node drops the rows at the latest when the last one does.
    assert 3 / 4 < during <= float(removed) / 4 + 0.1


KEPT = """netsim: 1
duration: 20s
warmup: 1s
nodes: {m: {role: manager, count: 2, cores: 4}, w: {count: 3, cores: 4}}
networks: {shop: {attachable: true}}
services: {web: {replicas: 3, networks: [shop], placement: {constraints: [node.role == worker]}}}
containers: {a: {node: m-1, networks: [shop]}}
load: {users: {from: a, to: web, rate: {constant: 20/s}, connection: {pool: 6}}}
faults: [{at: 5s, crash: w-2}]
"""


def test_a_kept_connection_hears_that_its_back_end_was_removed_when_it_is_used_again(
    tmp_path: Path,
) -> None:
    """Nobody has a time-out. What was asked of the dead node is sent again after 0.2 s (a tail loss probe) and then by a
    timer that doubles, so after 0.4, 0.8, ... 12.8 s, and the first of these that finds the row gone from IPVS is answered with RST. On a real mesh that took 7 s."""
    found = record(KEPT, tmp_path)
    ((gone,),) = [{view["m-1"] for view in found.removed_by_node_s}]
    asked = found.workloads["users"].log
    wrong = asked.outcome != 0
    assert {REQUEST_OUTCOMES[int(fate)] for fate in asked.outcome[wrong]} == {"reset"}
    assert wrong.sum() == 2
    for begin, end in zip(
        asked.start_ps[wrong] / SECOND_PS, asked.finish_ps[wrong] / SECOND_PS, strict=True
    ):
        tries = [begin + wait for wait in (0.2, 0.4, 0.8, 1.6, 3.2, 6.4, 12.8)]
        assert end == pytest.approx(next(at for at in tries if at > 5 + gone - 0.01), abs=0.02)


def test_a_killed_task_refuses_until_its_row_is_gone_and_its_replacement_serves(
    tmp_path: Path,
) -> None:
    found = record(
        events("{at: 5s, kill_task: web.1}").replace("replicas: 8", "replicas: 1"), tmp_path
    )
    wrong = failed(found.workloads["users"].log)
    # 5 s of restart delay, and then the start; nothing fails before or long after.
    assert min(wrong) >= 4.5
    assert 10 < max(wrong) < 13
    (row,) = compute_failover_metrics([found])
    budget, outage = row.error_budget_min, row.outage_s
    # All requests fail for the whole time, so the budget is the outage; merged buckets add up to 0.8 s.
    assert 60 * budget.value == pytest.approx(outage.value, abs=0.9)
    assert budget.value > 5 / 60


def test_a_node_whose_cable_returns_soon_serves_again_and_nothing_is_moved(tmp_path: Path) -> None:
    """Gossip drops its rows at the earliest 4 s after the cut, heartbeats are missed after 9 s: a cut of 8 s is not
    seen by the managers. Within 2 s of its end the nodes are joined again and its rows are back, on an engine that remembers them."""
    text = events("{at: 2s, link_down: w-2, for: 8s}") + "\nswarm: {engine: next}\n"
    found = record(text, tmp_path)
    assert found.failovers[0]["node_down_s"] is None
    assert not [r for r in found.timeline if r["what"] == "running"]
    wrong = failed(found.workloads["users"].log)
    assert min(wrong) >= 1.5
    assert 6 < max(wrong) < 10.5
    whole = record(events("{at: 19s, kill_daemon: m-1}"), tmp_path)
    served = [r.resources["web.2/workers"].served for r in (found, whole)]
    # Of 20 s it is away for at most 10 and at least 8.
    assert 0.45 < served[0] / served[1] < 0.65


def test_a_node_whose_power_returns_serves_with_new_tasks(tmp_path: Path) -> None:
    """A global service: back after 1 s and 30 s of boot, the node runs a task again, and its card sends again."""
    text = events("{at: 2s, crash: w-2FOR}", duration=60).replace("replicas: 8", "mode: global")
    back, away = (record(text.replace("FOR", end), tmp_path) for end in (", for: 1s", ""))
    sent = [r.resources["w-2/eth0.tx"].served for r in (back, away)]
    # Of 60 s it serves for 2, or for 2 and the last 25 or so.
    assert sent[0] > 6 * sent[1] > 0
    assert max(failed(back.workloads["users"].log)) < 12


def test_a_dead_daemon_keeps_its_containers_and_loses_their_rows(tmp_path: Path) -> None:
    """dockerd is killed: its containers answer on, so nothing fails, until gossip drops their rows; when it comes back
    without live-restore it ends them."""
    found = record(events("{at: 2s, kill_daemon: w-2}"), tmp_path)
    assert failed(found.workloads["users"].log) == []
    removed, down = found.failovers[0]["gossip_removed_s"], found.failovers[0]["node_down_s"]
    assert removed is not None
    assert down is not None
    assert 4 < float(removed) < 10 < float(down) < 17


def test_drain_and_scaling_down_lose_no_short_request(tmp_path: Path) -> None:
    found = log(events(operations="{at: 2s, drain: w-2}, {at: 9s, scale: {web: 4}}"), tmp_path)
    assert failed(found) == []


def test_new_replicas_take_their_share(tmp_path: Path) -> None:
    """2 replicas become 8 within a second: the two old ones get a quarter of what comes then. Stations count the second
    of warm-up, too."""
    text = events(operations="{at: 5s, scale: {web: 8}}", duration=45).replace(
        "replicas: 8", "replicas: 2"
    )
    found = record(text, tmp_path)
    replaced = found.failovers[0]["replaced_s"]
    assert replaced is not None
    assert failed(found.workloads["users"].log) == []
    before, after = 50 * (1 + 5 + float(replaced)), 50 * (40 - float(replaced))
    old = sum(found.resources[f"web.{k}/workers"].served for k in (1, 2))
    assert old == pytest.approx(before + after / 4, rel=0.02)


def test_scaling_to_nothing_leaves_nobody(tmp_path: Path) -> None:
    found = log(events(operations="{at: 5s, scale: {web: 0}}"), tmp_path)
    wrong = failed(found)
    # 1 s for the agent, then weight 0 everywhere: no destination is left.
    assert 6 < min(wrong) < 8
    assert (found.outcome[found.start_ps > 8 * SECOND_PS] != 0).all()


def test_a_container_that_the_outside_asks_joins_and_leaves_a_network(tmp_path: Path) -> None:
    """Its default route stays with the bridge, and so do its ports: the outside feels nothing, the service that calls it does."""
    acts = "{at: 2s, disconnect: {box: shop}}, {at: 4s, connect: {box: shop}}, {at: 5s, connect: {box: more}}"
    text = events(operations=acts, duration=8).replace(
        "more: {}", "more: {attachable: true}, br: {driver: bridge}"
    )
    text = text.replace("shop: {}", "shop: {attachable: true}").replace(
        "image: {", "calls: [{to: box, connection: new, timeout: 200ms}], image: {"
    )
    text += "containers: {box: {node: m-1, networks: [br, shop], ports: ['9090:80'], work: {cpu: 100us}}}\n"
    text = text.replace(
        "load: {",
        "load: {door: {from: outside, to: 'box:9090', rate: {constant: 50/s}, timeout: 500ms, connection: new}, ",
    )
    found = record(text, tmp_path).workloads
    assert failed(found["door"].log) == []
    wrong = failed(found["users"].log)
    assert wrong
    assert min(wrong) > 1.9
    assert max(wrong) < 5


def test_an_update_attaches_a_service_to_a_second_network(tmp_path: Path) -> None:
    """All tasks are replaced one by one, the new ones have both networks, and the mesh goes on serving."""
    act = "{at: 2s, update: {web: {networks: [shop, more], update_config: {order: start-first, parallelism: 4}}}}"
    text = events(operations=act, duration=30)
    scenario = load_scenario_text(text, tmp_path)
    swarm = build_swarm(build_model(scenario), 3, 0)
    swarm.env.run(until=29 * SECOND_PS)
    slots = swarm.store.services["web"].group_by_slot()
    running = [
        task for tasks in slots.values() for task in tasks if task.state == TaskState.RUNNING
    ]
    assert len(running) == 8
    assert {task.spec.networks for task in running} == {("shop", "more")}
    found = record(text, tmp_path)
    assert "update completed" in [row["what"] for row in found.timeline]
    assert failed(found.workloads["users"].log) == []


@pytest.mark.parametrize(
    ("order", "replicas"), [("stop-first", 4), ("start-first", 1), ("stop-first", 1)]
)
def test_an_update_fails_requests_only_if_its_last_task_stops_first(
    order: str, replicas: int, tmp_path: Path
) -> None:
    act = f"{{at: 2s, update: {{web: {{image: {{name: two, shutdown_time: 1s}}, update_config: {{order: {order}, delay: 1s}}}}}}}}"
    text = events(operations=act, duration=40).replace("replicas: 8", f"replicas: {replicas}")
    found = record(text, tmp_path)
    wrong = failed(found.workloads["users"].log)
    assert "update completed" in [row["what"] for row in found.timeline]
    if (order, replicas) == ("stop-first", 1):
        # From weight 0 (1 s after the assignment) over 2 s of drain and 1 s of the process to the new start.
        assert 3 < max(wrong) - min(wrong) < 6
    else:
        assert wrong == []


def test_a_health_check_holds_new_tasks_back(tmp_path: Path) -> None:
    """With start-first and a check every 4 s, each of two replicas takes its 4 s before it is sent anything."""
    act = "{at: 2s, update: {web: {image: {name: two, shutdown_time: 1s}, healthcheck: {interval: 4s}}}}"
    text = events(operations=act, duration=40).replace(
        "replicas: 8", "replicas: 2, update_config: {order: start-first}"
    )
    found = record(text, tmp_path)
    replaced = found.failovers[0]["replaced_s"]
    assert failed(found.workloads["users"].log) == []
    assert replaced is not None
    assert 8 < float(replaced) < 14


def test_a_partition_is_felt_until_rows_are_dropped_and_heals(tmp_path: Path) -> None:
    found = record(events(f"{{at: 2s, partition: {SIDES}, for: 20s}}", duration=60), tmp_path)
    wrong = failed(found.workloads["users"].log)
    removed = found.failovers[0]["gossip_removed_s"]
    assert removed is not None
    assert min(wrong) >= 1.5
    # After the heal the superseded tasks stop as in a scaling down: nobody notices.
    assert max(wrong) <= 2 + float(removed)
    assert found.failovers[0]["recovered_s"] is not None


def checked(faults: str, folder: Path, until: int = 40) -> list[tuple[CommandKind, str, float]]:
    text = events(faults, duration=until).replace(
        "nodes: [m-1], healthcheck: none", "healthcheck: {interval: 2s, failures: 3, timeout: 1s}"
    )
    scenario = load_scenario_text(text, folder)
    model = build_model(scenario)
    swarm = build_swarm(model, 3, 0)
    swarm.env.run(until=until * SECOND_PS)
    found: list[DataPlaneCommand] = list(build_node_check_commands(model, swarm.journal.commands))
    return [(c.kind, c.subject, c.at_ps / SECOND_PS) for c in found]


def test_the_entry_leaves_a_node_out_after_its_failed_checks_and_takes_it_back(
    tmp_path: Path,
) -> None:
    # Checks are at 5 s (at the crash, -1 s + 3 x 2 s), 7 s and 9 s; the last is told at 10 s.
    assert checked("{at: 5s, crash: w-2}", tmp_path) == [
        (CommandKind.EXTERNAL_LB_REMOVE, "w-2", 10.0)
    ]
    out, back = checked("{at: 5s, link_down: w-2, for: 8s}", tmp_path)
    # The cable is back at 13 s, and so is the check of that time; the answer takes a round trip (40 ms).
    assert out == (CommandKind.EXTERNAL_LB_REMOVE, "w-2", 10.0)
    assert back[:2] == (CommandKind.EXTERNAL_LB_ADD, "w-2")
    assert back[2] == pytest.approx(13.0, abs=0.1)
    # Two failed checks are not enough.
    assert checked("{at: 5s, link_down: w-2, for: 3s}", tmp_path) == []
    # Dark for less than a period each time: never three in a row.
    assert checked("{at: 5s, flap: w-2, period: 3s, times: 4}", tmp_path) == []
    # A dead daemon's node goes on forwarding.
    assert checked("{at: 5s, kill_daemon: w-2}", tmp_path) == []


def test_when_the_only_entry_fails_everything_does(tmp_path: Path) -> None:
    found = log(events("{at: 5s, link_down: m-1, for: 4s}"), tmp_path)
    start = found.start_ps / SECOND_PS
    during = (start > 5) & (
        start < 8.4
    )  # a SYN of 8.5 s would come again at 9.5 s, after its time-out
    assert (found.outcome[during] != 0).all()
    assert (found.outcome[start > 9] == 0).mean() > 0.95


JOINING = """netsim: 1
duration: 20s
warmup: 1s
nodes: {m: {role: manager, count: 3, cores: 4}}
outside: {load_balancer: {nodes: [m-1], healthcheck: none}}
networks: {shop: {attachable: true}}
services:
  web:
    {mode: global, networks: [shop], ports: ['8080:80'], work: {cpu: 100us},
     calls: [{to: box, connection: new, timeout: 300ms}]}
containers: {box: {node: m-1, networks: [NETWORKS], work: {cpu: 100us}}}
load: {users: {from: outside, to: 'web:8080', rate: {constant: 60/s}, connection: new, timeout: 900ms}}
operations: [OPERATIONS]
"""


def joining(networks: str, operations: str) -> str:
    return JOINING.replace("NETWORKS", networks).replace("OPERATIONS", operations)


def test_a_container_joins_a_network_and_leaves_it(tmp_path: Path) -> None:
    text = joining("bridge", "{at: 5s, connect: {box: shop}}, {at: 12s, disconnect: {box: shop}}")
    found = record(text, tmp_path)
    assert [
        (row["what"], row["who"], row["detail"].params["network"]) for row in found.timeline
    ] == [
        ("connected", "box", "shop"),
        ("disconnected", "box", "shop"),
    ]
    requests = found.workloads["users"].log
    at, fate = requests.start_ps / SECOND_PS, requests.outcome
    # Nobody knows the name before; its node knows it at once, the others after some gossip ticks of 200 ms.
    assert set(fate[at < 5].tolist()) == {REQUEST_OUTCOMES.index("dns")}
    assert not fate[(at > 7) & (at < 11.6)].any()
    assert not fate[(at > 5) & (at < 5.15)].all()
    # Who still knows the name asks an address that is silent.
    assert set(fate[(at > 12) & (at < 14)].tolist()) == {
        REQUEST_OUTCOMES.index("dns"),
        REQUEST_OUTCOMES.index("timeout"),
    }
    assert set(fate[at > 14].tolist()) == {REQUEST_OUTCOMES.index("dns")}


def test_addresses_of_tasks_that_come_and_go_do_not_run_out(tmp_path: Path) -> None:
    """A /24 has room for 240 tasks. Scaled down and up again there are 480 in all: what ended has given its address back, and
    of those that run in the end nobody holds that of another."""
    acts = "{at: 1s, scale: {web: 1}}, {at: 12s, scale: {web: 240}}"
    text = events(operations=acts, duration=50, rate=20).replace("replicas: 8", "replicas: 240")
    scenario = load_scenario_text(text, tmp_path)
    swarm = build_swarm(build_model(scenario), 3, 0)
    swarm.env.run(until=50 * SECOND_PS)  # sixty starts on each node, beside other work
    assert len(swarm.journal.runtime_tasks) == 239
    plain = build_model(scenario)
    model = with_runtime_tasks(plain, swarm.journal.runtime_tasks)
    running = [name for name in model.tasks if name.count(".") == 2 or name == "web.1"]
    held = [model.tasks[name].addresses["shop"] for name in running]
    assert len(set(held)) == len(held) == 240
    assert len({task.addresses["shop"] for task in plain.tasks.values()} & set(held)) > 220
    assert all(model.tasks[name].addresses == task.addresses for name, task in plain.tasks.items())
    # 60 rows a node at 7 a packet of 200 ms, each told again and again, take longer than the 2 s of drain: until the last
    # row is gone, 16 s on, some requests meet a task that has ended. The new ones are met by none of it.
    wrong = failed(log(text, tmp_path))
    assert wrong
    assert min(wrong) > 4
    assert max(wrong) < 17


SENDING = """netsim: 1
duration: 12s
warmup: 500ms
nodes: {m: {role: manager}, w: {count: 2}}
networks: {shop: {attachable: true}}
services:
  web: {replicas: 2, networks: [shop], work: {cpu: 100us}, placement: {constraints: [node.role == worker]}}
  src: {replicas: 3, networks: [shop], restart_policy: {delay: 1s}, update_config: {order: start-first}, placement: {constraints: [node.role == manager]}}
load:
  sent: {from: src, to: web, rate: {constant: 60/s}, connection: new, timeout: 500ms}
  kept: {from: src, to: web, users: 6, think_time: 100ms, timeout: 500ms}
"""


def test_load_comes_from_the_task_that_takes_a_dead_ones_slot(tmp_path: Path) -> None:
    """A third of the load is not sent from the end of src.1 on until its replacement runs: a second's delay and its start."""
    text = SENDING + "faults: [{at: 3s, kill_task: src.1}]\n"
    found = record(text, tmp_path)
    starts = found.workloads["sent"].log.start_ps / SECOND_PS
    (ended,) = (float(row["t_s"]) for row in found.timeline if row["what"] == "failed")
    (began,) = (float(row["t_s"]) for row in found.timeline if row["what"] == "running")
    assert 3 < ended < 3.5
    assert 1 < began - ended < 3
    starts = starts[starts >= 0]
    gap = (starts > 3) & (starts < began)  # the process ends at once, and is told of a little later
    assert gap.sum() == pytest.approx(40 * (began - 3), abs=2)
    assert (~gap).sum() == pytest.approx(60 * (12 - (began - 3)), abs=2)


def test_an_update_of_the_senders_leaves_the_load_as_it_is(tmp_path: Path) -> None:
    """start-first: each new task takes the place of the one in its slot, which is then stopped."""
    text = SENDING + "operations: [{at: 1s, update: {src: {image: new}}}]\n"
    found = record(text, tmp_path).workloads["sent"].log
    assert np.histogram(found.start_ps / SECOND_PS, np.arange(13))[0].tolist() == [60] * 12
    assert not found.outcome.any()


def scaled_senders(tmp_path: Path, events: str) -> RunRecord:
    """Senders that end 100 ms after SIGTERM."""
    text = (
        SENDING.replace("src: {replicas: 3,", "src: {replicas: 3, image: {shutdown_time: 100ms},")
        + events
        + "\n"
    )
    return record(text, tmp_path)


@pytest.mark.parametrize("to", [1, 7])
def test_a_service_that_is_scaled_sends_what_is_said_of_all_its_tasks(
    tmp_path: Path, to: int
) -> None:
    """The rate and the number of users stay, whoever they are shared among, from the very end of a task's process on."""
    found = scaled_senders(tmp_path, f"operations: [{{at: 3s, scale: {{src: {to}}}}}]")
    sent = found.workloads["sent"].log
    assert np.histogram(sent.start_ps / SECOND_PS, np.arange(13))[0].tolist() == [60] * 12
    assert (sent.outcome != 0).sum() <= 2  # what was open where a process ended
    kept = found.workloads["kept"].log
    rate = np.histogram(kept.start_ps / SECOND_PS, np.arange(13))[0]
    assert rate[8:].mean() == pytest.approx(
        rate[:3].mean(), rel=0.05
    )  # six users who think for 100 ms


def test_a_service_scaled_to_nothing_and_back_sends_nothing_between(tmp_path: Path) -> None:
    events = "operations: [{at: 2s, scale: {src: 0}}, {at: 6s, scale: {src: 2}}]"
    found = scaled_senders(tmp_path, events)
    running = [float(row["t_s"]) for row in found.timeline if row["what"] == "running"]
    assert len(running) == 2
    assert all(6 < at < 8 for at in running)
    for name in ("sent", "kept"):
        starts = found.workloads[name].log.start_ps / SECOND_PS
        ended = starts[starts < 6].max()
        assert 4 < ended < 5.5  # after the rows are out of the tables and SIGTERM
        assert not (
            (starts > ended) & (starts < min(running) - 0.2)
        ).any()  # the managers hear of it later
        assert (starts > 9).sum() > 100
    assert (
        np.histogram(found.workloads["sent"].log.start_ps / SECOND_PS, np.arange(9, 13))[0].tolist()
        == [60] * 3
    )


def test_a_slot_that_scaling_takes_away_while_its_task_is_dead_leaves_its_share(
    tmp_path: Path,
) -> None:
    """src.3 is killed and its replacement waits for a second when the count goes down to 2: tasks that do not run are the first
    to go, so a third of the load is missing from the kill to the scaling, and nothing later."""
    events = "faults: [{at: 3s, kill_task: src.3}]\noperations: [{at: 3600ms, scale: {src: 2}}]"
    sent = scaled_senders(tmp_path, events).workloads["sent"].log.start_ps / SECOND_PS
    counts = np.histogram(sent, np.arange(0, 12.2, 0.2) - 0.005)[0]  # borders between two arrivals
    assert counts[:15].tolist() == [12] * 15
    assert counts[15:18].sum() == pytest.approx(24, abs=1)
    assert counts[19:].tolist() == [12] * len(counts[19:])


def test_a_process_of_a_node_sends_again_when_the_node_is_up_again(tmp_path: Path) -> None:
    text = SENDING[: SENDING.index("load:")].replace("12s", "45s") + (
        "load: {sent: {from: w-1, to: 'web:8080', rate: {constant: 20/s}, timeout: 500ms}}\n"
        "faults: [{at: 5s, crash: w-1, for: 2s}]\n"
    )
    text = text.replace(
        "{replicas: 2, networks: [shop],", "{replicas: 2, networks: [shop], ports: ['8080:80'],"
    )
    found = record(text, tmp_path)
    starts, up = (
        found.workloads["sent"].log.start_ps / SECOND_PS,
        5 + 2 + 30,
    )  # the power is back after 2 s, and the boot takes 30 s
    assert not ((starts > 5) & (starts < up)).any()
    assert len(starts) == pytest.approx(20 * (5 + 45 - up), abs=2)


OWN_PORT = """netsim: 1
duration: 14s
nodes: {m: {role: manager, cores: 2}, w: {count: 2, cores: 2}}
networks: {shop: {}}
services:
  db: {replicas: 1, networks: [shop], ports: [{published: 9090, target: 90, mode: host}], image: {shutdown_time: 100ms}, restart_policy: {delay: 2s}, placement: {constraints: [node.hostname == w-1]}}
load: {own: {from: w-1, to: 'localhost:9090', rate: {constant: 50/s}, timeout: 500ms, connection: CONNECTION}}
"""


@pytest.mark.parametrize("connection", ["new", "{pool: 3}"])
def test_a_node_asks_its_own_port_in_mode_host_over_a_kill(tmp_path: Path, connection: str) -> None:
    """The proxy of the port goes with its task: refused until the replacement on the node runs, which has it then."""
    text = OWN_PORT.replace("CONNECTION", connection) + "faults: [{at: 4s, kill_task: db.1}]\n"
    found = record(text, tmp_path)
    log = found.workloads["own"].log
    (began,) = (float(row["t_s"]) for row in found.timeline if row["what"] == "running")
    starts = log.start_ps / SECOND_PS
    between = (starts > 4.05) & (starts < began - 0.5)
    assert 6 < began < 9
    assert between.sum() > 50
    assert {REQUEST_OUTCOMES[fate] for fate in log.outcome[between]} == {"refused"}
    assert not log.outcome[(starts < 3.99) | (starts > began)].any()


def test_a_node_is_refused_by_its_own_port_when_the_task_has_moved_on(tmp_path: Path) -> None:
    """Drained: the task of the service goes to another node, whose port is not this one's."""
    text = OWN_PORT.replace("CONNECTION", "new").replace(
        ", placement: {constraints: [node.hostname == w-1]}", ""
    )
    text = (
        text.replace("replicas: 1", "mode: global")
        + "operations: [{at: 3s, drain: w-1}, {at: 8s, activate: w-1}]\n"
    )
    log = record(text, tmp_path).workloads["own"].log
    starts = log.start_ps / SECOND_PS
    assert {REQUEST_OUTCOMES[fate] for fate in log.outcome[(starts > 6.5) & (starts < 8)]} == {
        "refused"
    }
    assert not log.outcome[(starts < 3) | (starts > 11)].any()
