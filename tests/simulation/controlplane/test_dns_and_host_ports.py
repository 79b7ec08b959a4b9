"""Tests for DNS records and host-mode ports during faults and operations.

Sources: moby's rmServiceBinding (a disabled backend leaves DNS 2 s before SIGTERM, and the VIP's
name is removed with the last backend), SwarmKit's nodeinfo (a port is free once its task has
stopped) and TCP (a closed port responds with RST).
"""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.results.records.run_record import REQUEST_OUTCOMES, RequestLog, RunRecord
from netsim.simulation.dataplane.commands import CommandKind
from netsim.simulation.run import simulate
from tests.helpers import load_scenario_text
from tests.simulation.controlplane.swarms import build_swarm, record_commands

DNS_YAML = """netsim: 1
duration: 20s
warmup: 1s
nodes: {m: {role: manager, cores: 4}, w: {count: 4, cores: 4}}
networks: {shop: {attachable: true}}
services:
  rr: {replicas: 8, endpoint_mode: dnsrr, networks: [shop], image: {name: rr, shutdown_time: 1s},
    work: {cpu: 100us}, placement: {constraints: [node.role == worker]}}
  vip: {replicas: 4, networks: [shop], image: {name: vip, shutdown_time: 1s}, work: {cpu: 100us},
    placement: {constraints: [node.role == worker]}}
containers: {a: {node: m-1, networks: [shop]}, b: {node: m-1, networks: [shop]}}
load:
  asks: {from: a, to: rr, rate: {constant: RATE/s}, timeout: 500ms, connection: new}
  keeps: {from: b, to: rr, rate: {constant: RATE/s}, timeout: 500ms, connection: new,
    dns: {cache: true}}
  tasks: {from: a, to: tasks.vip, rate: {constant: RATE/s}, timeout: 500ms, connection: new}
  named: {from: b, to: vip, rate: {constant: RATE/s}, timeout: 500ms, connection: new}
"""
HOST_PORTS_YAML = """netsim: 1
duration: 30s
warmup: 1s
nodes: {m: {role: manager, cores: 4}, w: {count: 4, cores: 4}}
outside:
  rtt: 1ms
  load_balancer: {algorithm: round-robin, nodes: [w-1, w-2, w-3, w-4], healthcheck: CHECK}
networks: {shop: {}}
services:
  web: {replicas: REPLICAS, networks: [shop], ports: [{published: 8080, target: 80, mode: host}],
    image: {name: web, shutdown_time: 1s}, work: {cpu: 100us},
      placement: {constraints: [node.role == worker]}}
load: {users: {from: outside, to: 'web:8080', rate: {constant: RATE/s}, timeout: 500ms,
  connection: new}}
"""
HEALTHCHECK_YAML = "{interval: 2s, failures: 3, timeout: 1s}"


def simulate_at_rate(text: str, folder: Path, rate: int = 50, seed: int = 3) -> RunRecord:
    scenario = load_scenario_text(text.replace("RATE", str(rate)), folder)
    return simulate(scenario, build_model(scenario), seed, 0, keep_requests=True)


def host_port_scenario_yaml(event: str, replicas: int = 3, check: str = HEALTHCHECK_YAML) -> str:
    return HOST_PORTS_YAML.replace("CHECK", check).replace("REPLICAS", str(replicas)) + event


def outcomes_between(log: RequestLog, since_s: float = 0, until_s: float = 1e9) -> set[str]:
    in_window = (log.start_ps >= since_s * PS_PER_S) & (log.start_ps < until_s * PS_PER_S)
    return {REQUEST_OUTCOMES[int(outcome)] for outcome in log.outcome[in_window]}


def failure_times_s(log: RequestLog, outcome: str | None = None) -> list[float]:
    """Return the start times of failed requests, optionally only those with one outcome."""
    is_selected = (
        log.outcome != 0 if outcome is None else log.outcome == REQUEST_OUTCOMES.index(outcome)
    )
    return [float(at) / PS_PER_S for at in log.start_ps[is_selected]]


@pytest.mark.slow
def test_dns_clients_hit_crashed_node_until_gossip_removes_its_records(tmp_path: Path) -> None:
    result = simulate_at_rate(
        DNS_YAML.replace("duration: 20s", "duration: 14s") + "faults: [{at: 5s, crash: w-2}]\n",
        tmp_path,
    )
    (view,) = result.removed_by_node_s
    removed_s = 5 + view["m-1"]  # both containers are on m-1
    for name, share in (("asks", 2 / 8), ("tasks", 1 / 4)):
        log = result.workloads[name].log
        failed_at_s = failure_times_s(log)
        assert outcomes_between(log) == {"completed", "timeout"}
        # A request that starts less than one timeout before the crash can still fail.
        assert min(failed_at_s) > 4.4, name
        assert removed_s - 1 < max(failed_at_s) < removed_s, name
        # Five standard deviations of about 300 lookups fail by chance once in a million seeds.
        lookups = 50 * (removed_s - 5)
        assert (
            abs(sum(at >= 5 for at in failed_at_s) - share * lookups)
            < 5 * (share * (1 - share) * lookups) ** 0.5
        )


@pytest.mark.slow
def test_client_with_dns_cache_keeps_using_dead_address(tmp_path: Path) -> None:
    """Depending on the cached address, either all requests fail after the crash or none does."""
    model = build_model(load_scenario_text(DNS_YAML.replace("RATE", "50"), tmp_path))
    observed = set()
    for seed in range(5, 10):
        result = simulate_at_rate(
            DNS_YAML + "faults: [{at: 5s, crash: w-2}]\n", tmp_path, seed=seed
        )
        log = result.workloads["keeps"].log
        after = log.start_ps >= 5 * PS_PER_S
        failing = int((log.outcome[after] != 0).sum())
        assert failing in (0, int(after.sum()))
        served = {t: result.resources[f"rr.{t}/workers"].served for t in range(1, 9)}
        # The cached task serves 50 req/s in addition to its share of the other clients.
        cached_task = max(served, key=lambda task: served[task])
        assert (model.tasks[f"rr.{cached_task}"].node.name == "w-2") == bool(failing)
        observed.add(bool(failing))
    assert observed == {True, False}


@pytest.mark.slow
def test_scale_down_fails_only_clients_that_cache_dns(tmp_path: Path) -> None:
    """The address leaves DNS before SIGTERM. A cached address is refused and then times out."""
    result = simulate_at_rate(DNS_YAML + "operations: [{at: 3s, scale: {rr: 1}}]\n", tmp_path)
    assert not failure_times_s(result.workloads["asks"].log)
    results = [
        simulate_at_rate(DNS_YAML + "operations: [{at: 3s, scale: {rr: 1}}]\n", tmp_path, seed=s)
        for s in (3, 4, 5)
    ]
    failing_logs = [log for r in results if failure_times_s(log := r.workloads["keeps"].log)]
    assert failing_logs  # Each client has a 7/8 chance of caching a task that stops.
    for log in failing_logs:
        assert min(failure_times_s(log)) > 5
        assert outcomes_between(log, 0, 5) == {"completed"}
        assert outcomes_between(log, 8) == {"timeout"}
        assert "refused" in outcomes_between(log, 5, 8)


@pytest.mark.slow
def test_vip_name_resolves_until_last_backend_is_removed(tmp_path: Path) -> None:
    """Task records are removed at weight 0, while IPVS refuses the VIP until the tasks stop."""
    workloads = simulate_at_rate(
        DNS_YAML + "operations: [{at: 2s, scale: {vip: 0}}, {at: 12s, scale: {vip: 3}}]\n", tmp_path
    ).workloads
    vip_log = workloads["named"].log
    tasks_log = workloads["tasks"].log
    assert outcomes_between(vip_log) == {"completed", "no_backend", "dns"}
    assert outcomes_between(tasks_log) == {"completed", "dns"}
    refused_s = failure_times_s(vip_log, "no_backend")
    unresolved_s = failure_times_s(vip_log, "dns")
    assert min(failure_times_s(tasks_log)) == pytest.approx(min(refused_s), abs=0.3)
    # 2 s of draining, 1 s of shutdown and the daemon's cleanup.
    assert 3 < min(unresolved_s) - min(refused_s) < 6
    assert max(refused_s) < max(unresolved_s)
    recovered_s = max(failure_times_s(tasks_log))
    assert 12 < recovered_s < 16
    assert max(unresolved_s) == pytest.approx(recovered_s, abs=0.3)


@pytest.mark.slow
def test_dns_lookup_cost_follows_current_record_count(tmp_path: Path) -> None:
    text = (
        DNS_YAML.replace("work: {cpu: 100us}", "work: {cpu: 1us}")
        + "operations: [{at: 3s, scale: {rr: 1}}]\n"
    )
    log = simulate_at_rate(text, tmp_path, rate=5).workloads["asks"].log
    cost = (
        build_model(load_scenario_text(text.replace("RATE", "5"), tmp_path))
        .nodes["m-1"]
        .profile.cost("dns.answer")
    )
    costs_ps = [split["dns.answer"] for split in log.split]
    assert costs_ps[0] == cost.fixed_ps + 8 * cost.per_packet_ps
    assert costs_ps[-1] == cost.fixed_ps + cost.per_packet_ps


@pytest.mark.usefixtures("fixed_timer_phases")
def test_host_port_of_killed_task_is_refused_until_load_balancer_removes_it(tmp_path: Path) -> None:
    """A third of the connections is refused until three checks, 2 s apart, have failed."""
    result = simulate_at_rate(
        host_port_scenario_yaml("faults: [{at: 5s, kill_task: web.1}]\n"), tmp_path
    )
    log = result.workloads["users"].log
    failed_at_s = failure_times_s(log)
    assert outcomes_between(log) <= {"completed", "refused", "reset"}
    assert 5 <= min(failed_at_s) < 5.2
    assert 8.9 < max(failed_at_s) < 9.1
    assert len(failed_at_s) == pytest.approx(50 * (max(failed_at_s) - 5) / 3, abs=3)
    worker_pools = [
        name for name in result.resources if name.startswith("web.") and name.endswith("/workers")
    ]
    assert len(worker_pools) == 3  # No resource is created for the replacement task.


@pytest.mark.usefixtures("fixed_timer_phases")
def test_host_port_of_crashed_node_times_out_until_load_balancer_removes_it(tmp_path: Path) -> None:
    log = (
        simulate_at_rate(host_port_scenario_yaml("faults: [{at: 5s, crash: w-2}]\n"), tmp_path)
        .workloads["users"]
        .log
    )
    assert outcomes_between(log) == {"completed", "timeout"}
    assert min(failure_times_s(log)) > 4.4
    assert 9.8 < max(failure_times_s(log)) <= 10


@pytest.mark.slow
def test_load_balancer_without_health_check_keeps_drained_node(tmp_path: Path) -> None:
    """The replacement task runs on the fourth node, which is not in the backend list."""
    drained = "operations: [{at: 2s, drain: w-1}]\n"
    log = (
        simulate_at_rate(host_port_scenario_yaml(drained, check="none"), tmp_path)
        .workloads["users"]
        .log
    )
    failed_at_s = failure_times_s(log)
    assert outcomes_between(log, 10) == {"completed", "refused"}
    assert max(failed_at_s) > 29.5
    assert sum(at >= 10 for at in failed_at_s) == pytest.approx(50 * 20 / 3, abs=3)
    checked_log = (
        simulate_at_rate(host_port_scenario_yaml(drained), tmp_path).workloads["users"].log
    )
    assert max(failure_times_s(checked_log)) < 12
    assert outcomes_between(checked_log, 12) == {"completed"}


@pytest.mark.slow
@pytest.mark.parametrize("order", ["stop-first", "start-first"])
def test_update_waits_for_host_port_to_become_free(order: str, tmp_path: Path) -> None:
    """With the port in use on every node, stop-first proceeds and start-first hangs.

    A real swarm reports "host-mode port already in use".
    """
    update = f"{{web: {{work: {{cpu: 300us}}, update_config: {{order: {order}, parallelism: 1}}}}}}"
    result = simulate_at_rate(
        host_port_scenario_yaml(f"operations: [{{at: 1s, update: {update}}}]\n", replicas=4),
        tmp_path,
    )
    started = [row for row in result.timeline if row["what"] == "running"]
    if order == "start-first":
        assert not started
        assert not failure_times_s(result.workloads["users"].log)
        return
    stopped = [row for row in result.timeline if row["what"] == "shutdown"]
    assert len(started) >= 3
    for old, new in zip(stopped, started, strict=False):
        assert old["detail"] == new["detail"]
        assert float(old["t_s"]) < float(new["t_s"])
    assert outcomes_between(result.workloads["users"].log) <= {"completed", "refused"}


@pytest.mark.usefixtures("fixed_timer_phases")
def test_host_port_health_checks_produce_add_and_remove_commands(tmp_path: Path) -> None:
    """The only task is killed at 10 s, and its successor starts on the same node about 10 s later.

    The node is unreachable from 30 to 31 s and from 40 s on. Checks are sent at odd seconds.
    """
    text = host_port_scenario_yaml(
        "faults: [{at: 10s, kill_task: web.1}, {at: 30s, link_down: w-1, for: 1s},\n"
        "  {at: 40s, link_down: w-1, for: 19s}]\n",
        replicas=1,
    )
    text = text.replace(
        "node.role == worker]}", "node.hostname == w-1]}, restart_policy: {delay: 9s}"
    )
    text = text.replace("RATE", "1").replace("duration: 30s", "duration: 60s")
    cluster = build_swarm(build_model(load_scenario_text(text, tmp_path)), 3, 0)
    kinds = (CommandKind.HOST_PORT_ADD, CommandKind.HOST_PORT_REMOVE)
    commands = [command for command in record_commands(cluster, 50) if command.kind in kinds]
    successor = cluster.channel.runtime_tasks[0].name
    rtt_ps = PS_PER_S // 1000
    # Refused checks (11, 13, 15 s) fail after a round trip, and unanswered checks (41, 43, 45 s)
    # after the timeout.
    assert [(c.kind, c.subject, c.at_ps) for c in commands] == [
        (CommandKind.HOST_PORT_REMOVE, "web.1", 15 * PS_PER_S + rtt_ps),
        (CommandKind.HOST_PORT_ADD, successor, 21 * PS_PER_S + rtt_ps),
        (CommandKind.HOST_PORT_REMOVE, successor, 46 * PS_PER_S),
    ]
