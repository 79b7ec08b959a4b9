"""Tests for the effect of faults and operations on client requests.

The expected behavior was observed on a real swarm (docs/model.md). Requests to a dead node hang
until gossip removes its backends. A killed task refuses connections. A stop or update loses no
short request, because the backend gets weight 0 two seconds before SIGTERM.
"""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from netsim.core.time_units import PS_PER_S
from netsim.network.build import add_runtime_task, build_model, copy_model_with_runtime_tasks
from netsim.results.metrics.failovers import compute_failover_metrics
from netsim.results.records.run_record import REQUEST_OUTCOMES, RequestLog, RunRecord
from netsim.simulation.dataplane.commands import CommandKind
from tests.helpers import load_scenario_text
from tests.simulation.controlplane.loaded_swarms import (
    failed_request_times_s,
    simulate_with_load,
    web_scenario_yaml,
)
from tests.simulation.controlplane.swarms import build_swarm, record_commands


def simulate_user_requests(source: str, folder: Path) -> RequestLog:
    return simulate_with_load(source, folder).workloads["users"].log


PARTITION_SIDES_YAML = "[[w-1, w-2], [m-1, w-3, w-4]]"


@pytest.mark.slow
def test_requests_to_crashed_node_hang_until_gossip_removes_its_backends(tmp_path: Path) -> None:
    """Round robin sends every fourth connection to the 2 of 8 tasks that are lost."""
    result = simulate_with_load(web_scenario_yaml("{at: 5s, crash: w-2}", duration=16), tmp_path)
    removed_s = result.failovers[0]["gossip_removed_s"]
    assert removed_s is not None
    assert 4 < float(removed_s) < 10
    failed_at_s = failed_request_times_s(result.workloads["users"].log)
    assert min(failed_at_s) >= 4.5
    assert max(failed_at_s) <= 5 + float(removed_s)
    failed_load_s = sum(at >= 5 for at in failed_at_s) / 50
    # The ingress node removes the backends no later than the last node does.
    assert 3 / 4 < failed_load_s <= float(removed_s) / 4 + 0.1


KEEP_ALIVE_YAML = """netsim: 1
duration: 20s
warmup: 1s
nodes: {m: {role: manager, count: 2, cores: 4}, w: {count: 3, cores: 4}}
networks: {shop: {attachable: true}}
services: {web: {replicas: 3, networks: [shop], placement: {constraints: [node.role == worker]}}}
containers: {a: {node: m-1, networks: [shop]}}
load: {users: {from: a, to: web, rate: {constant: 20/s}, connection: {pool: 6}}}
faults: [{at: 5s, crash: w-2}]
"""


def test_keep_alive_connection_is_reset_on_first_retransmission_after_backend_removal(
    tmp_path: Path,
) -> None:
    """Without a client timeout, TCP retransmits until IPVS has removed the backend.

    The tail loss probe is sent after 0.2 s, and retransmissions follow after 0.4, 0.8, ... 12.8 s.
    The first one after the removal gets a RST. On a real routing mesh this took 7 s.
    """
    result = simulate_with_load(KEEP_ALIVE_YAML, tmp_path)
    ((removed_s,),) = [{view["m-1"] for view in result.removed_by_node_s}]
    requests = result.workloads["users"].log
    is_failed = requests.outcome != 0
    assert {REQUEST_OUTCOMES[int(outcome)] for outcome in requests.outcome[is_failed]} == {"reset"}
    assert is_failed.sum() == 2
    for begin, end in zip(
        requests.start_ps[is_failed] / PS_PER_S,
        requests.finish_ps[is_failed] / PS_PER_S,
        strict=True,
    ):
        retransmit_times_s = [begin + wait for wait in (0.2, 0.4, 0.8, 1.6, 3.2, 6.4, 12.8)]
        assert end == pytest.approx(
            next(at for at in retransmit_times_s if at > 5 + removed_s), abs=0.02
        )


@pytest.mark.slow
def test_killing_only_task_fails_requests_until_replacement_runs(
    tmp_path: Path,
) -> None:
    result = simulate_with_load(
        web_scenario_yaml("{at: 5s, kill_task: web.1}", duration=15, rate=20).replace(
            "replicas: 8", "replicas: 1"
        ),
        tmp_path,
    )
    failed_at_s = failed_request_times_s(result.workloads["users"].log)
    # The outage covers the 5 s restart delay and the container start.
    assert min(failed_at_s) >= 4.5
    assert 10 < max(failed_at_s) < 13
    (row,) = compute_failover_metrics([result])
    budget = row.error_budget_min
    outage = row.outage_s
    # All requests fail, so the error budget used equals the outage, to within 0.8 s of bucketing.
    assert 60 * budget.value == pytest.approx(outage.value, abs=0.9)
    assert budget.value > 5 / 60


@pytest.mark.slow
def test_short_link_failure_does_not_reschedule_tasks(tmp_path: Path) -> None:
    """Gossip detects an 8 s link failure (after at least 4 s), but heartbeats (9 s) do not.

    On an engine that retains the entries, the backends return within 2 s of the repair.
    """
    source = (
        web_scenario_yaml("{at: 2s, link_down: w-2, for: 8s}", rate=20)
        + "\nswarm: {engine: next}\n"
    )
    result = simulate_with_load(source, tmp_path)
    assert result.failovers[0]["node_down_s"] is None
    assert not [r for r in result.timeline if r["what"] == "running"]
    failed_at_s = failed_request_times_s(result.workloads["users"].log)
    assert min(failed_at_s) >= 1.5
    assert 6 < max(failed_at_s) < 10.5
    baseline = simulate_with_load(
        web_scenario_yaml("{at: 19s, kill_daemon: m-1}", rate=20), tmp_path
    )
    served = [r.resources["web.2/workers"].served for r in (result, baseline)]
    # The task is unreachable for 8 to 10 s of the 20 s.
    assert 0.45 < served[0] / served[1] < 0.65


@pytest.mark.slow
def test_rebooted_node_serves_global_service_again(tmp_path: Path) -> None:
    """Power returns after 1 s, and the node runs a new task after a 30 s boot."""
    source = web_scenario_yaml("{at: 2s, crash: w-2FOR}", duration=60).replace(
        "replicas: 8", "mode: global"
    )
    rebooted, powered_off = (
        simulate_with_load(source.replace("FOR", end), tmp_path) for end in (", for: 1s", "")
    )
    sent = [r.resources["w-2/eth0.tx"].served for r in (rebooted, powered_off)]
    # The node serves for the first 2 s of 60 s and, if it reboots, for about the last 25 s.
    assert sent[0] > 6 * sent[1] > 0
    assert max(failed_request_times_s(rebooted.workloads["users"].log)) < 12


@pytest.mark.slow
def test_killed_daemon_fails_only_requests_in_flight_at_the_removal(tmp_path: Path) -> None:
    """The containers keep responding until gossip removes them from load balancing."""
    result = simulate_with_load(web_scenario_yaml("{at: 2s, kill_daemon: w-2}", rate=20), tmp_path)
    dropped_s = 2 + result.removed_by_node_s[0]["m-1"]
    for start_s in failed_request_times_s(result.workloads["users"].log):
        assert 0 <= dropped_s - start_s < 0.03
    removed_s = result.failovers[0]["gossip_removed_s"]
    down_s = result.failovers[0]["node_down_s"]
    assert removed_s is not None
    assert down_s is not None
    assert 4 < float(removed_s) < 10 < float(down_s) < 17


@pytest.mark.slow
def test_drain_and_scale_down_lose_no_short_requests(tmp_path: Path) -> None:
    requests = simulate_user_requests(
        web_scenario_yaml(
            operations="{at: 2s, drain: w-2}, {at: 9s, scale: {web: 4}}", duration=15, rate=30
        ),
        tmp_path,
    )
    assert failed_request_times_s(requests) == []


@pytest.mark.slow
def test_new_replicas_receive_equal_share_of_requests(tmp_path: Path) -> None:
    """After scaling from 2 to 8, the old tasks get a quarter. Counts include the 1 s warm-up."""
    source = web_scenario_yaml(operations="{at: 5s, scale: {web: 8}}", duration=16).replace(
        "replicas: 8", "replicas: 2"
    )
    result = simulate_with_load(source, tmp_path)
    replaced_s = result.failovers[0]["replaced_s"]
    assert replaced_s is not None
    assert failed_request_times_s(result.workloads["users"].log) == []
    before = 50 * (1 + 5 + float(replaced_s))
    after = 50 * (11 - float(replaced_s))
    served_by_old_tasks = sum(result.resources[f"web.{k}/workers"].served for k in (1, 2))
    assert served_by_old_tasks == pytest.approx(before + after / 4, rel=0.02)


@pytest.mark.slow
def test_scaling_to_zero_fails_all_later_requests(tmp_path: Path) -> None:
    requests = simulate_user_requests(
        web_scenario_yaml(operations="{at: 5s, scale: {web: 0}}", duration=12, rate=10), tmp_path
    )
    failed_at_s = failed_request_times_s(requests)
    # The agent reacts after 1 s and sets every backend's weight to 0.
    assert 6 < min(failed_at_s) < 8
    assert (requests.outcome[requests.start_ps > 8 * PS_PER_S] != 0).all()


def test_overlay_disconnect_affects_internal_callers_but_not_published_port(tmp_path: Path) -> None:
    """The container's default route and published ports stay on the bridge network."""
    operations = (
        "{at: 2s, disconnect: {box: shop}}, {at: 4s, connect: {box: shop}}, "
        "{at: 5s, "
        "connect: {box: more}}"
    )
    source = web_scenario_yaml(operations=operations, duration=7, rate=20).replace(
        "more: {}", "more: {attachable: true}, br: {driver: bridge}"
    )
    source = source.replace("shop: {}", "shop: {attachable: true}").replace(
        "image: {", "calls: [{to: box, connection: new, timeout: 200ms}], image: {"
    )
    source += (
        "containers: {box: {node: m-1, networks: [br, shop], "
        "ports: ['9090:80'], "
        "work: {cpu: 100us}}}\n"
    )
    source = source.replace(
        "load: {",
        "load: {door: {from: outside, to: 'box:9090', "
        "rate: {constant: 20/s}, "
        "timeout: 500ms, connection: new}, ",
    )
    workloads = simulate_with_load(source, tmp_path).workloads
    assert failed_request_times_s(workloads["door"].log) == []
    failed_at_s = failed_request_times_s(workloads["users"].log)
    assert failed_at_s
    assert min(failed_at_s) > 1.9
    assert max(failed_at_s) < 5


@pytest.mark.slow
def test_update_attaches_second_network_without_failing_requests(tmp_path: Path) -> None:
    operation = (
        "{at: 2s, update: {web: {networks: [shop, more], "
        "update_config: {order: start-first, parallelism: 4}}}}"
    )
    source = web_scenario_yaml(operations=operation, duration=16, rate=30)
    scenario = load_scenario_text(source, tmp_path)
    cluster = build_swarm(build_model(scenario), 3, 0)
    cluster.env.run_until_ps(15 * PS_PER_S)
    running = cluster.store.services["web"].running_tasks
    assert len(running) == 8
    assert {task.spec.networks for task in running} == {("shop", "more")}
    result = simulate_with_load(source, tmp_path)
    assert "update completed" in [row["what"] for row in result.timeline]
    assert failed_request_times_s(result.workloads["users"].log) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("order", "replicas"), [("stop-first", 4), ("start-first", 1), ("stop-first", 1)]
)
def test_update_fails_requests_only_with_single_replica_and_stop_first(
    order: str, replicas: int, tmp_path: Path
) -> None:
    operation = (
        f"{{at: 2s, update: {{web: {{image: {{name: two, "
        f"shutdown_time: 1s}}, "
        f"update_config: {{order: {order}, delay: 1s}}}}}}}}"
    )
    source = web_scenario_yaml(operations=operation, duration=40, rate=20).replace(
        "replicas: 8", f"replicas: {replicas}"
    )
    result = simulate_with_load(source, tmp_path)
    failed_at_s = failed_request_times_s(result.workloads["users"].log)
    assert "update completed" in [row["what"] for row in result.timeline]
    if (order, replicas) == ("stop-first", 1):
        # The outage covers 2 s of draining, 1 s of shutdown and the start of the new task.
        assert 3 < max(failed_at_s) - min(failed_at_s) < 6
    else:
        assert failed_at_s == []


@pytest.mark.slow
def test_start_first_update_waits_for_health_check_of_each_task(tmp_path: Path) -> None:
    """Each of the two new tasks receives requests only after its first check at 4 s."""
    operation = (
        "{at: 2s, update: {web: {image: {name: two, shutdown_time: 1s}, "
        "healthcheck: {interval: 4s}}}}"
    )
    source = web_scenario_yaml(operations=operation, duration=22, rate=20).replace(
        "replicas: 8", "replicas: 2, update_config: {order: start-first}"
    )
    result = simulate_with_load(source, tmp_path)
    replaced_s = result.failovers[0]["replaced_s"]
    assert failed_request_times_s(result.workloads["users"].log) == []
    assert replaced_s is not None
    assert 8 < float(replaced_s) < 14


def test_partition_fails_requests_until_backends_are_removed_and_then_recovers(
    tmp_path: Path,
) -> None:
    result = simulate_with_load(
        web_scenario_yaml(
            f"{{at: 2s, partition: {PARTITION_SIDES_YAML}, for: 20s}}", duration=60, rate=10
        ),
        tmp_path,
    )
    failed_at_s = failed_request_times_s(result.workloads["users"].log)
    removed_s = result.failovers[0]["gossip_removed_s"]
    assert removed_s is not None
    assert min(failed_at_s) >= 1.5
    # After the partition heals, the replaced tasks stop gracefully and no request fails.
    assert max(failed_at_s) <= 2 + float(removed_s)
    assert result.failovers[0]["recovered_s"] is not None


def simulate_load_balancer_checks(
    faults: str, folder: Path, duration_s: int = 20
) -> list[tuple[CommandKind, str, float]]:
    """Return (command, node, time in seconds) for each change by the external load balancer."""
    source = web_scenario_yaml(faults, duration=duration_s).replace(
        "nodes: [m-1], healthcheck: none", "healthcheck: {interval: 2s, failures: 3, timeout: 1s}"
    )
    scenario = load_scenario_text(source, folder)
    commands = record_commands(build_swarm(build_model(scenario), 3, 0), duration_s)
    kinds = (CommandKind.EXTERNAL_LB_ADD, CommandKind.EXTERNAL_LB_REMOVE)
    return [(c.kind, c.subject, c.at_ps / PS_PER_S) for c in commands if c.kind in kinds]


@pytest.mark.slow
@pytest.mark.usefixtures("fixed_timer_phases")
def test_load_balancer_removes_node_after_three_failed_checks_and_restores_it(
    tmp_path: Path,
) -> None:
    # The checks at 5, 7 and 9 s fail, and the last one times out at 10 s.
    assert simulate_load_balancer_checks("{at: 5s, crash: w-2}", tmp_path) == [
        (CommandKind.EXTERNAL_LB_REMOVE, "w-2", 10.0)
    ]
    removal, restoration = simulate_load_balancer_checks(
        "{at: 5s, link_down: w-2, for: 8s}", tmp_path
    )
    # The link returns in time for the check at 13 s, which takes one round trip (40 ms).
    assert removal == (CommandKind.EXTERNAL_LB_REMOVE, "w-2", 10.0)
    assert restoration[:2] == (CommandKind.EXTERNAL_LB_ADD, "w-2")
    assert restoration[2] == pytest.approx(13.0, abs=0.1)
    # Two failed checks are not enough.
    assert simulate_load_balancer_checks("{at: 5s, link_down: w-2, for: 3s}", tmp_path) == []
    # Each outage is shorter than the check interval, so three checks never fail in a row.
    assert (
        simulate_load_balancer_checks("{at: 5s, flap: w-2, period: 3s, times: 4}", tmp_path) == []
    )
    # A node keeps forwarding while its daemon is down.
    assert simulate_load_balancer_checks("{at: 5s, kill_daemon: w-2}", tmp_path) == []


@pytest.mark.slow
def test_all_requests_fail_while_only_ingress_node_is_down(tmp_path: Path) -> None:
    requests = simulate_user_requests(
        web_scenario_yaml("{at: 5s, link_down: m-1, for: 4s}", duration=12, rate=20), tmp_path
    )
    start = requests.start_ps / PS_PER_S
    # A SYN sent at 8.5 s would be retransmitted at 9.5 s, after the request's timeout.
    during = (start > 5) & (start < 8.4)
    assert (requests.outcome[during] != 0).all()
    assert (requests.outcome[start > 9] == 0).mean() > 0.95


NETWORK_CONNECT_YAML = """netsim: 1
duration: 15s
warmup: 1s
nodes: {m: {role: manager, count: 3, cores: 4}}
outside: {load_balancer: {nodes: [m-1], healthcheck: none}}
networks: {shop: {attachable: true}}
services:
  web:
    {mode: global, networks: [shop], ports: ['8080:80'], work: {cpu: 100us},
     calls: [{to: box, connection: new, timeout: 300ms}]}
containers: {box: {node: m-1, networks: [NETWORKS], work: {cpu: 100us}}}
load: {users: {from: outside, to: 'web:8080', rate: {constant: 60/s}, connection: new,
  timeout: 900ms}}
operations: [OPERATIONS]
"""


def network_connect_yaml(networks: str, operations: str) -> str:
    return NETWORK_CONNECT_YAML.replace("NETWORKS", networks).replace("OPERATIONS", operations)


def test_container_is_reachable_only_while_connected_to_network(tmp_path: Path) -> None:
    source = network_connect_yaml(
        "bridge", "{at: 5s, connect: {box: shop}}, {at: 12s, disconnect: {box: shop}}"
    )
    result = simulate_with_load(source, tmp_path)
    assert [
        (row["what"], row["who"], row["detail"].params["network"]) for row in result.timeline
    ] == [
        ("connected", "box", "shop"),
        ("disconnected", "box", "shop"),
    ]
    requests = result.workloads["users"].log
    start_s = requests.start_ps / PS_PER_S
    outcomes = requests.outcome
    # The local node resolves the name at once, and the others after a few 200 ms gossip ticks.
    assert set(outcomes[start_s < 5].tolist()) == {REQUEST_OUTCOMES.index("dns")}
    assert not outcomes[(start_s > 7) & (start_s < 11.6)].any()
    assert not outcomes[(start_s > 5) & (start_s < 5.15)].all()
    # Nodes that still resolve the name send to an address that no longer responds.
    assert set(outcomes[(start_s > 12) & (start_s < 14)].tolist()) == {
        REQUEST_OUTCOMES.index("dns"),
        REQUEST_OUTCOMES.index("timeout"),
    }
    assert set(outcomes[start_s > 14].tolist()) == {REQUEST_OUTCOMES.index("dns")}


@pytest.mark.full
def test_addresses_of_stopped_tasks_are_reused_after_scaling_down_and_up(tmp_path: Path) -> None:
    """A /24 is large enough for 480 tasks in total if at most 240 run at a time."""
    operations = "{at: 1s, scale: {web: 1}}, {at: 12s, scale: {web: 240}}"
    source = web_scenario_yaml(operations=operations, duration=50, rate=20).replace(
        "replicas: 8", "replicas: 240"
    )
    scenario = load_scenario_text(source, tmp_path)
    cluster = build_swarm(build_model(scenario), 3, 0)
    cluster.env.run_until_ps(50 * PS_PER_S)  # Each node starts sixty containers.
    assert len(cluster.channel.runtime_tasks) == 239
    initial_model = build_model(scenario)
    model = copy_model_with_runtime_tasks(initial_model)
    for added in cluster.channel.runtime_tasks:
        add_runtime_task(model, added)
    running = [name for name in model.tasks if name.count(".") == 2 or name == "web.1"]
    addresses = [model.tasks[name].addresses["shop"] for name in running]
    assert len(set(addresses)) == len(addresses) == 240
    assert (
        len({task.addresses["shop"] for task in initial_model.tasks.values()} & set(addresses))
        > 220
    )
    assert all(
        model.tasks[name].addresses == task.addresses for name, task in initial_model.tasks.items()
    )
    # Gossiping 60 removals per node at 7 per packet every 200 ms, with retransmissions, takes
    # longer than the 2 s drain. Some requests therefore reach stopped tasks. The new tasks are not
    # affected.
    failed_at_s = failed_request_times_s(simulate_user_requests(source, tmp_path))
    assert failed_at_s
    assert min(failed_at_s) > 4
    only_down = source.replace(", {at: 12s, scale: {web: 240}}", "")
    without_new_s = failed_request_times_s(simulate_user_requests(only_down, tmp_path))
    assert max(failed_at_s) <= max(without_new_s)


SENDERS_YAML = """netsim: 1
duration: 12s
warmup: 500ms
nodes: {m: {role: manager}, w: {count: 2}}
networks: {shop: {attachable: true}}
services:
  web: {replicas: 2, networks: [shop], work: {cpu: 100us},
    placement: {constraints: [node.role == worker]}}
  src: {replicas: 3, networks: [shop], restart_policy: {delay: 1s},
    update_config: {order: start-first}, placement: {constraints: [node.role == manager]}}
load:
  sent: {from: src, to: web, rate: {constant: 60/s}, connection: new, timeout: 500ms}
  kept: {from: src, to: web, users: 6, think_time: 100ms, timeout: 500ms}
"""


@pytest.mark.slow
def test_replacement_task_resumes_load_of_killed_sender(tmp_path: Path) -> None:
    """A third of the load is missing from the kill of src.1 until its replacement runs."""
    source = SENDERS_YAML + "faults: [{at: 3s, kill_task: src.1}]\n"
    result = simulate_with_load(source, tmp_path)
    starts_s = result.workloads["sent"].log.start_ps / PS_PER_S
    (stopped_s,) = (float(row["t_s"]) for row in result.timeline if row["what"] == "failed")
    (started_s,) = (float(row["t_s"]) for row in result.timeline if row["what"] == "running")
    assert 3 < stopped_s < 3.5
    assert 1 < started_s - stopped_s < 3
    starts_s = starts_s[starts_s >= 0]
    # The process exits at 3 s; the managers learn of it slightly later.
    gap = (starts_s > 3) & (starts_s < started_s)
    assert gap.sum() == pytest.approx(40 * (started_s - 3), abs=2)
    assert (~gap).sum() == pytest.approx(60 * (12 - (started_s - 3)), abs=2)


@pytest.mark.slow
def test_start_first_update_of_senders_keeps_request_rate(tmp_path: Path) -> None:
    """Each new task takes over the load of the task in its slot before that task stops."""
    source = SENDERS_YAML + "operations: [{at: 1s, update: {src: {image: new}}}]\n"
    requests = simulate_with_load(source, tmp_path).workloads["sent"].log
    assert np.histogram(requests.start_ps / PS_PER_S, np.arange(13))[0].tolist() == [60] * 12
    assert not requests.outcome.any()


def simulate_fast_stopping_senders(tmp_path: Path, events: str) -> RunRecord:
    """Simulate senders that exit 100 ms after SIGTERM."""
    source = (
        SENDERS_YAML.replace(
            "src: {replicas: 3,", "src: {replicas: 3, image: {shutdown_time: 100ms},"
        )
        + events
        + "\n"
    )
    return simulate_with_load(source, tmp_path)


@pytest.mark.slow
@pytest.mark.parametrize("replicas", [1, 7])
def test_scaling_senders_keeps_total_rate_and_user_count(tmp_path: Path, replicas: int) -> None:
    """The load is redistributed among the remaining tasks as soon as a process exits."""
    result = simulate_fast_stopping_senders(
        tmp_path, f"operations: [{{at: 3s, scale: {{src: {replicas}}}}}]"
    )
    sent = result.workloads["sent"].log
    assert np.histogram(sent.start_ps / PS_PER_S, np.arange(13))[0].tolist() == [60] * 12
    assert (sent.outcome != 0).sum() <= 2  # Requests in flight when a sender exited.
    closed_loop = result.workloads["kept"].log
    rate = np.histogram(closed_loop.start_ps / PS_PER_S, np.arange(13))[0]
    # Six users with a think time of 100 ms.
    assert rate[8:].mean() == pytest.approx(rate[:3].mean(), rel=0.05)


def test_senders_scaled_to_zero_send_nothing_until_scaled_up(tmp_path: Path) -> None:
    events = "operations: [{at: 2s, scale: {src: 0}}, {at: 6s, scale: {src: 2}}]"
    result = simulate_fast_stopping_senders(tmp_path, events)
    running = [float(row["t_s"]) for row in result.timeline if row["what"] == "running"]
    assert len(running) == 2
    assert all(6 < at < 8 for at in running)
    for name in ("sent", "kept"):
        starts_s = result.workloads[name].log.start_ps / PS_PER_S
        stopped_s = starts_s[starts_s < 6].max()
        assert 4 < stopped_s < 5.5  # After draining and SIGTERM.
        assert not (
            (starts_s > stopped_s) & (starts_s < min(running) - 0.2)
        ).any()  # A task starts sending shortly before the managers see it running.
        assert (starts_s > 9).sum() > 100
    assert (
        np.histogram(result.workloads["sent"].log.start_ps / PS_PER_S, np.arange(9, 13))[0].tolist()
        == [60] * 3
    )


@pytest.mark.slow
def test_scaling_away_slot_of_dead_sender_redistributes_its_load(
    tmp_path: Path,
) -> None:
    """Scaling down removes the slot of the killed src.3 first, because it is not running.

    A third of the load is missing between the kill and the scaling, and none afterwards.
    """
    events = "faults: [{at: 3s, kill_task: src.3}]\noperations: [{at: 3600ms, scale: {src: 2}}]"
    sent = (
        simulate_fast_stopping_senders(tmp_path, events).workloads["sent"].log.start_ps / PS_PER_S
    )
    # The offset puts the bin edges between arrivals.
    counts = np.histogram(sent, np.arange(0, 12.2, 0.2) - 0.005)[0]
    assert counts[:15].tolist() == [12] * 15
    assert counts[15:18].sum() == pytest.approx(24, abs=1)
    assert counts[19:].tolist() == [12] * len(counts[19:])


def test_host_process_resumes_sending_after_node_reboots(tmp_path: Path) -> None:
    source = SENDERS_YAML[: SENDERS_YAML.index("load:")].replace("12s", "45s") + (
        "load: {sent: {from: w-1, to: 'web:8080', rate: {constant: 20/s}, timeout: 500ms}}\n"
        "faults: [{at: 5s, crash: w-1, for: 2s}]\n"
    )
    source = source.replace(
        "{replicas: 2, networks: [shop],", "{replicas: 2, networks: [shop], ports: ['8080:80'],"
    )
    result = simulate_with_load(source, tmp_path)
    # Power returns after 2 s, and the boot takes 30 s.
    starts_s = result.workloads["sent"].log.start_ps / PS_PER_S
    booted_s = 5 + 2 + 30
    assert not ((starts_s > 5) & (starts_s < booted_s)).any()
    assert len(starts_s) == pytest.approx(20 * (5 + 45 - booted_s), abs=2)


HOST_PORT_YAML = """netsim: 1
duration: 14s
nodes: {m: {role: manager, cores: 2}, w: {count: 2, cores: 2}}
networks: {shop: {}}
services:
  db: {replicas: 1, networks: [shop], ports: [{published: 9090, target: 90, mode: host}],
    image: {shutdown_time: 100ms},
      restart_policy: {delay: 2s}, placement: {constraints: [node.hostname == w-1]}}
load: {own: {from: w-1, to: 'localhost:9090', rate: {constant: 25/s}, timeout: 500ms,
  connection: CONNECTION}}
"""


@pytest.mark.parametrize("connection", ["new", "{pool: 3}"])
def test_local_host_port_refuses_connections_until_killed_task_is_replaced(
    tmp_path: Path, connection: str
) -> None:
    """The port's proxy stops with its task and returns with the replacement on the same node."""
    source = (
        HOST_PORT_YAML.replace("CONNECTION", connection) + "faults: [{at: 4s, kill_task: db.1}]\n"
    )
    result = simulate_with_load(source, tmp_path)
    log = result.workloads["own"].log
    (started_s,) = (float(row["t_s"]) for row in result.timeline if row["what"] == "running")
    starts_s = log.start_ps / PS_PER_S
    in_outage = (starts_s > 4.05) & (starts_s < started_s - 0.5)
    assert 6 < started_s < 9
    assert in_outage.sum() > 25
    assert {REQUEST_OUTCOMES[outcome] for outcome in log.outcome[in_outage]} == {"refused"}
    assert not log.outcome[(starts_s < 3.99) | (starts_s > started_s)].any()


def test_local_host_port_refuses_connections_while_node_is_drained(tmp_path: Path) -> None:
    """A host-mode port is not forwarded to tasks on other nodes."""
    source = HOST_PORT_YAML.replace("CONNECTION", "new").replace(
        ", placement: {constraints: [node.hostname == w-1]}", ""
    )
    source = (
        source.replace("replicas: 1", "mode: global")
        + "operations: [{at: 3s, drain: w-1}, {at: 8s, activate: w-1}]\n"
    )
    log = simulate_with_load(source, tmp_path).workloads["own"].log
    starts_s = log.start_ps / PS_PER_S
    assert {
        REQUEST_OUTCOMES[outcome] for outcome in log.outcome[(starts_s > 6.5) & (starts_s < 8)]
    } == {"refused"}
    assert not log.outcome[(starts_s < 3) | (starts_s > 11)].any()
